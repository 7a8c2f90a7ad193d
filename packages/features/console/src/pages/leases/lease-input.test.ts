import assert from "node:assert/strict";
import { test } from "node:test";
import { isTtl, ttlOf } from "./lease-input.ts";

test("a TTL can have days, which are sent as hours", () => {
  const valid = ["1d", " 1d12h ", "0.1d", "90"];
  assert.deepEqual(valid.map(ttlOf), ["24h", "24h12h", "2.4h", "90"]);
  assert.deepEqual([...valid, "0d", "d", "1h1d", "1w", ""].filter(isTtl), valid);
});
