import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonString } from "@kvorum/base";
import { JsonError, type JsonValue, parseJson } from "./json-text.ts";

test("jsonString() escapes as Go's encoder does", () => {
  assert.equal(
    jsonString('<a href="x">&\\</a>'),
    '"\\u003ca href=\\"x\\"\\u003e\\u0026\\\\\\u003c/a\\u003e"',
  );
  assert.equal(jsonString("\u2028\u2029"), '"\\u2028\\u2029"');
  assert.equal(jsonString("\n\r\t\b\f\u0001\u001f"), '"\\n\\r\\t\\b\\f\\u0001\\u001f"');
  assert.equal(jsonString("é\u007f😀"), '"é\u007f😀"');
});

test("parseJson() keeps 64-bit integers exact", () => {
  assert.equal(parseJson("18446744073709551615"), 18446744073709551615n);
  assert.equal(parseJson(" -9223372036854775808 "), -9223372036854775808n);
  assert.equal(parseJson("1.5e1"), 15);
});

test("parseJson() equals JSON.parse on text without integers beyond 2^53", () => {
  const plain = (value: JsonValue): unknown => {
    if (Array.isArray(value)) return value.map(plain);
    if (typeof value === "object" && value !== null) {
      return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, plain(item)]));
    }
    return typeof value === "bigint" ? Number(value) : value;
  };
  for (const text of [
    '{"a":[1,2.5,-3,0,"\\u00e9\\n\\"",true,false,null],"b":{},"c":[],"d":{"e":[[]]}}',
    " [ ] ",
    '{ "" : "" , "x" : { "x" : 1 } }',
    '"\\ud83d\\ude00"',
    "1e3",
  ]) {
    assert.deepEqual(plain(parseJson(text)), JSON.parse(text), text);
  }
});

test("parseJson() rejects invalid JSON", () => {
  for (const text of [
    "",
    "{",
    "[1,]",
    '{"a":1,}',
    '{"a" 1}',
    "{a:1}",
    '"unterminated',
    '"bad \\x escape"',
    '"line\nbreak"',
    "nul",
    "01",
    "+1",
    ".5",
    "1.",
    "1e",
    "-",
    "\ufeff1",
    "1 2",
    "[1 2]",
    "\\",
    '"\\',
    "undefined",
    "[".repeat(100) + "]".repeat(100),
  ]) {
    assert.throws(() => parseJson(text), JsonError, text);
  }
});

test("parseJson() runs in linear time on adversarial input", () => {
  const text = `"${"\\\\".repeat(500_000)}"`;
  assert.equal((parseJson(text) as string).length, 500_000);
  assert.throws(() => parseJson("[".repeat(1_000_000)), JsonError);
  assert.equal(typeof parseJson("9".repeat(1_000_000)), "number");
});

test("parseJson() uses the last of duplicate keys", () => {
  assert.deepEqual(parseJson('{"a":1,"a":null,"b":[],"b":{},"c":2,"c":3}'), {
    a: null,
    b: {},
    c: 3n,
  });
});

test("parseJson() treats __proto__ as an ordinary key", () => {
  const object = parseJson('{"__proto__":{"id":1}}');
  assert.equal(Object.getPrototypeOf(object), Object.prototype);
  assert.deepEqual(Object.entries(object!), [["__proto__", { id: 1n }]]);
});

test("parseJson() accepts a value inside at most 64 arrays and objects", () => {
  const nested = (depth: number, inner: string) => "[".repeat(depth) + inner + "]".repeat(depth);
  for (const inner of ["true", "[ ]", "{}", '"\\"[[{{"']) {
    const text = nested(64, inner);
    assert.deepEqual(parseJson(text), JSON.parse(text), inner);
    assert.throws(() => parseJson(nested(65, inner)), /nested too deeply/, inner);
  }
  assert.throws(() => parseJson(`{"a":${nested(64, "1")},"a":1}`), /nested too deeply/);
  assert.throws(() => parseJson(`["]]\\\\",${nested(64, "1")}]`), /nested too deeply/);
});
