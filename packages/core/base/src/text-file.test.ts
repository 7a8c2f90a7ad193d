import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "./bytes.ts";
import { ValueError } from "./go-values.ts";
import { decodeTextFile, LineReader } from "./text-file.ts";

const text = "name: 'é'\nsecond: 2\n";

function utf16(content: string, isBigEndian: boolean): Uint8Array {
  const bytes = Buffer.from(content, "utf16le");
  return isBigEndian ? bytes.swap16() : bytes;
}

const saved: readonly (readonly [string, Uint8Array])[] = [
  ["UTF-8", utf8ToBytes(text)],
  ["UTF-8 with a BOM", utf8ToBytes(`\ufeff${text}`)],
  ["UTF-8 with CRLF line endings", utf8ToBytes(text.replaceAll("\n", "\r\n"))],
  ["UTF-8 with CR line endings", utf8ToBytes(text.replaceAll("\n", "\r"))],
  ["UTF-16", utf16(`\ufeff${text}`, false)],
  ["UTF-16 with CRLF line endings", utf16(`\ufeff${text.replaceAll("\n", "\r\n")}`, false)],
  ["UTF-16BE", utf16(`\ufeff${text}`, true)],
  ["UTF-16 without a BOM", utf16(text, false)],
  ["UTF-16BE without a BOM", utf16(text, true)],
];

for (const [title, bytes] of saved) {
  test(`decodeTextFile() reads ${title}`, () => assert.equal(decodeTextFile(bytes), text));

  test(`LineReader reads ${title} with any chunk size`, () => {
    // Without a BOM, the encoding cannot be detected from a single byte.
    for (let size = title.includes("without") ? 2 : 1; size <= bytes.length; size++) {
      const reader = new LineReader();
      for (let at = 0; at < bytes.length; at += size) reader.push(bytes.subarray(at, at + size));
      reader.end();
      const lines: string[] = [];
      for (let line = reader.next(); line !== null; line = reader.next()) {
        lines.push(bytesToUtf8(line).trimEnd());
      }
      assert.deepEqual(lines, ["name: 'é'", "second: 2"], `chunks of ${size}`);
    }
  });
}

test("decodeTextFile() reports the line that contains invalid UTF-8", () => {
  const bytes = Buffer.from("one\r\ntwo\rname: é\n", "latin1");
  assert.throws(
    () => decodeTextFile(bytes),
    new ValueError("line 3 is not UTF-8: save the file as UTF-8"),
  );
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
