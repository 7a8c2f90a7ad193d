import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToLatin1, concatBytes, EMPTY_BYTES, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { BboltEncoder } from "./encoder.ts";
import { BboltReader } from "./reader.ts";
import { validateBbolt } from "./validator.ts";

for (const seed of testSeeds("1-2")) {
  test(`scans and nested lookups read the right pairs from reused memory (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const pairs = Array.from({ length: 2000 }, (_, i) => ({
      key: utf8ToBytes(`${10_000 + i}`.padEnd(5 + random.below(200), "k")),
      value: random.bytes(random.below(random.chance(1, 200) ? 300_000 : 400)),
    }));
    const encoder = new BboltEncoder("buffer", 1024);
    encoder.beginBucket(utf8ToBytes("key"));
    for (const { key, value } of pairs) encoder.add(key, value);
    encoder.endBucket();
    const bytes = concatBytes([encoder.end(), encoder.takePages()]);
    let readsCount = 0;
    const reader = new BboltReader({
      path: "db",
      sizeBytes: () => bytes.length,
      read(offset, length, buffer = new Uint8Array(length)) {
        readsCount++;
        const part = bytes.subarray(offset, offset + length);
        buffer.fill(0xff).set(part);
        return buffer.subarray(0, part.length);
      },
    });
    for (const _ of validateBbolt(reader));
    assert.ok(readsCount < reader.meta.highWaterMark / 4);
    const bucket = reader.bucket("key")!;
    for (const first of [0, 1999, random.below(2000), random.below(2000)]) {
      let next = first;
      reader.scan(bucket, first === 0 ? EMPTY_BYTES : pairs[first]!.key, (key, value) => {
        const other = random.pick(pairs);
        if (random.chance(1, 50)) assert.deepEqual(reader.get(bucket, other.key), other.value);
        assert.equal(bytesToLatin1(key), bytesToLatin1(pairs[next]!.key));
        assert.equal(Buffer.compare(value, pairs[next++]!.value), 0);
        return true;
      });
      assert.equal(next, pairs.length);
    }
  });
}
