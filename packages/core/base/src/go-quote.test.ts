import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { bytesToText } from "./byte-text.ts";
import { utf8ToBytes } from "./bytes.ts";
import { quoteBytes, quotedEnd, quoteText, unquote } from "./go-quote.ts";

const seed = 3701;

test(`unquote() undoes quoteBytes() for any bytes (seed ${seed})`, async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 30 }), (bytes) => {
      const quoted = quoteBytes(bytes);
      const text = unquote(quoted);
      assert.notEqual(text, null);
      assert.equal(quotedEnd(quoted, 0), quoted.length);
      assert.equal(text, bytesToText(bytes));
    }),
    { seed, numRuns: 2000 },
  );
});

test("quoteText() keeps printable Unicode and escapes the rest", () => {
  assert.equal(quoteText('a"b\\c'), '"a\\"b\\\\c"');
  assert.equal(quoteText("键\n\t\x07\x00\x7f"), '"键\\n\\t\\a\\x00\\x7f"');
  assert.equal(quoteText("\u00a0\u200b\ue000\u{e0001}"), '"\\u00a0\\u200b\\ue000\\U000e0001"');
  assert.equal(quoteBytes(Uint8Array.of(0xff, 0x41)), '"\\xffA"');
});

test("unquote() accepts double quotes and backquotes, and rejects what Go rejects", () => {
  assert.equal(unquote('"a\\x41\\101\\u00e9\\U0001f600"'), "aAAé\u{1f600}");
  assert.equal(unquote('"\\xff"'), "\udcff");
  assert.equal(unquote("`a\\n`"), "a\\n");
  for (const bad of ['"', "'a'", '"a', 'a"', '"\\q"', '"\\x4"', '"\\400"', '"\\ud800"', '"a\nb"']) {
    assert.equal(unquote(bad), null, bad);
  }
});

test("quoteBytes() quotes as Go does", () => {
  const cases: readonly (readonly [Uint8Array, string])[] = [
    [utf8ToBytes(""), '""'],
    [utf8ToBytes('a "b" \\'), '"a \\"b\\" \\\\"'],
    [utf8ToBytes("\t\n\r\u0007\b\f\v"), '"\\t\\n\\r\\a\\b\\f\\v"'],
    [new Uint8Array([0, 0x1f, 0x7f]), '"\\x00\\x1f\\x7f"'],
    [new Uint8Array([0xff, 0x41, 0xc3]), '"\\xffA\\xc3"'],
    [utf8ToBytes("日本 é"), '"日本 é"'],
    [utf8ToBytes("\u200b\u00a0\u{e0001}"), '"\\u200b\\u00a0\\U000e0001"'],
  ];
  for (const [bytes, text] of cases) assert.equal(quoteBytes(bytes), text);
});
