import assert from "node:assert/strict";
import { test } from "node:test";
import { JsonTypeError, recordField, recordOf, textField, textsField } from "./json-fields.ts";

test("field names are case-insensitive, and the last match wins", () => {
  const record = { User: "a", USER: null, user: "b", Read: ["/x"], KV: { a: 1 }, none: null };
  assert.equal(textField(record, "user"), "b");
  assert.deepEqual(textsField(record, "read"), ["/x"]);
  assert.deepEqual(recordField(record, "kv"), { a: 1 });
  assert.equal(textField(record, "none"), "");
  assert.deepEqual([textsField(record, "none"), recordField(record, "gone")], [null, null]);
});

test("values of the wrong type are rejected", () => {
  assert.throws(() => textField({ a: 1 }, "a"), JsonTypeError);
  assert.throws(() => textsField({ a: "/*" }, "a"), JsonTypeError);
  assert.throws(() => textsField({ a: ["/a", 5] }, "a"), JsonTypeError);
  for (const value of ["x", [], null, 1]) {
    assert.throws(() => recordOf(value, "it"), JsonTypeError);
    if (value !== null) assert.throws(() => recordField({ a: value }, "a"), JsonTypeError);
  }
});
