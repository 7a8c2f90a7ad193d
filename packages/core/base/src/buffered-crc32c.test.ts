import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferedCrc32c } from "./buffered-crc32c.ts";
import { crc32c } from "./crc32c.ts";
import { SeededRandom } from "./seeded-random.ts";

test("BufferedCrc32c matches crc32c() for parts of any length (seed 1)", () => {
  const random = new SeededRandom(1);
  const buffered = new BufferedCrc32c(crc32c);
  let expected = 0;
  for (let i = 0; i < 1000; i++) {
    const part = random.bytes(random.below(random.chance(1, 200) ? 80_000 : 2000));
    buffered.add(part);
    expected = crc32c(part, expected);
    if (i % 333 === 0) assert.equal(buffered.value, expected);
  }
});
