import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "./bytes.ts";
import { ValueError } from "./go-values.ts";
import { decodeTextFile } from "./text-file.ts";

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
];

for (const [title, bytes] of saved) {
  test(`decodeTextFile() reads ${title}`, () => assert.equal(decodeTextFile(bytes), text));
}

test("decodeTextFile() reports the line that contains invalid UTF-8", () => {
  const bytes = Buffer.from("one\r\ntwo\rname: é\n", "latin1");
  assert.throws(
    () => decodeTextFile(bytes),
    new ValueError("line 3 is not UTF-8: save the file as UTF-8"),
  );
});

test("decodeTextFile() rejects UTF-16 that is truncated or has no BOM", () => {
  for (const isBigEndian of [false, true]) {
    const unmarked = utf16("a: 1\n", isBigEndian);
    assert.throws(() => decodeTextFile(unmarked), /line 1 has a NUL byte, like UTF-16 .* as UTF-8/);
    const truncated = utf16(`\ufeff${text}`, isBigEndian).subarray(0, -1);
    assert.throws(() => decodeTextFile(truncated), /line 2 is not UTF-16/);
  }
});

test("decodeTextFile() accepts a replacement character, and a NUL after the start", () => {
  assert.equal(decodeTextFile(utf8ToBytes("a: \ufffd\0")), "a: \ufffd\0");
});
