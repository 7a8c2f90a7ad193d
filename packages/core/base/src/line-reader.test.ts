import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "./bytes.ts";
import { LineReader } from "./line-reader.ts";

function linesOf(bytes: Uint8Array, chunkBytes: number): string[] {
  const reader = new LineReader();
  for (let at = 0; at < bytes.length; at += chunkBytes)
    reader.push(bytes.subarray(at, at + chunkBytes));
  reader.end();
  const lines: string[] = [];
  for (let line = reader.next(); line !== null; line = reader.next())
    lines.push(Buffer.from(line).toString());
  return lines;
}

test("LineReader removes a leading UTF-8 mark and rejects UTF-16, with any chunk size", () => {
  const text = "\ufeffé\ra\n\ufeffb";
  const utf16 = Buffer.from(text, "utf16le");
  for (let size = 1; size <= utf16.length; size++) {
    assert.deepEqual(linesOf(utf8ToBytes(text), size), ["é\ra", "\ufeffb"]);
    for (const bytes of [utf16, Buffer.from(utf16).swap16(), utf16.subarray(2)])
      assert.throws(() => linesOf(bytes, size), /is UTF-16: convert it to UTF-8/);
  }
});

test("LineReader returns each line once it is complete, and an unterminated last line at EOF", () => {
  const reader = new LineReader();
  reader.push(utf8ToBytes("\n"));
  assert.equal(reader.next()?.length, 0);
  reader.push(utf8ToBytes("a\r\nb"));
  assert.deepEqual(reader.next(), utf8ToBytes("a\r"));
  assert.equal(reader.next(), null);
  reader.end();
  assert.deepEqual(reader.next(), utf8ToBytes("b"));
  assert.equal(reader.next(), null);
});

test("LineReader preserves non-text bytes", () => {
  const reader = new LineReader();
  reader.push(Uint8Array.of(0x70, 0x80, 0xff, 10));
  assert.deepEqual(reader.next(), Uint8Array.of(0x70, 0x80, 0xff));
});
