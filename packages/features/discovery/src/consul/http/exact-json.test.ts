import assert from "node:assert/strict";
import { test } from "node:test";
import { parseExactJson } from "./exact-json.ts";

test("integers keep all 64 bits", () => {
  const text = '[{"a:b": 18446744073709551615, "c": [1, -1, 1.0, "d:e"]}, null]';
  assert.deepEqual(parseExactJson(text), [{ "a:b": 2n ** 64n - 1n, c: [1n, -1, 1, "d:e"] }, null]);
  assert.equal(parseExactJson("null"), null);
});

test("conflicting values for one name are rejected", () => {
  for (const text of ['{"a":1,"a":2}', '[{"a":":","a":""}]', '{"a":1,"a":"\\u003A"}'])
    assert.throws(() => parseExactJson(text), /Duplicate key/, text);
  assert.deepEqual(parseExactJson('{"a":1,"a":1}'), { a: 1n });
});

test("invalid JSON is rejected with its position", () => {
  assert.throws(() => parseExactJson('[{"a":}]'), /position 6/);
});
