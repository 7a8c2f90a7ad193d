import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBase64, fromBytes, toBase64, toBytes } from "@kvorum/key-formats/bytes";
import * as fc from "fast-check";
import { compareKeys, percentDecode, percentEncode, prefixEnd } from "./bytes.ts";
import { formatBytes, formatDuration } from "./format.ts";
import { pathFlag } from "./shell.ts";
import { visible } from "./visible.ts";

/** Valid and truncated UTF-8, mixed with arbitrary bytes. */
const bytes = fc
  .array(
    fc.oneof(
      fc.uint8Array({ maxLength: 3 }),
      fc.string({ unit: "binary", maxLength: 2 }).map((text) => Buffer.from(text)),
    ),
  )
  .map((parts) => Buffer.concat(parts));

test("any bytes survive as a string, in base64 and in a URL", async () => {
  const examples = ["efbbbf61", "eda080", "f0908280", "c080", "2b20"].map(
    (hex): [Buffer<ArrayBuffer>] => [Buffer.from(hex, "hex")],
  );
  const roundTrips = fc.property(bytes, (original) => {
    const text = fromBytes(original);
    assert.deepEqual(Buffer.from(toBytes(text)), original);
    assert.equal(toBase64(text), original.toString("base64"));
    assert.equal(fromBase64(toBase64(text)), text);
    assert.equal(percentDecode(percentEncode(text)), text);
  });
  await fc.assert(roundTrips, { numRuns: 1000, examples });
});

test("keys sort by their bytes", async () => {
  const agrees = fc.property(
    bytes,
    bytes,
    (a, b) => compareKeys(fromBytes(a), fromBytes(b)) === Buffer.compare(a, b),
  );
  await fc.assert(agrees, { numRuns: 1000 });
  assert.equal(compareKeys("\uffff", "😀"), -1);
  assert.deepEqual(["a/", "a\udcff", "\udcff", ""].map(prefixEnd), [
    "a0",
    "b",
    undefined,
    undefined,
  ]);
});

test("invisible characters become escapes, and other text is unchanged", () => {
  assert.equal(visible("a\0\n\u202e\u200b\u00a0\udcff"), "a\\x00\\n\\u{202e}\\u{200b}\\u{a0}\\xff");
  assert.equal(visible(" a b  "), "\\x20a b \\x20");
  assert.equal(visible("<b> שלום 𐂀 é"), "<b> שלום 𐂀 é");
});

test("sizes and durations use the largest units", () => {
  assert.deepEqual([0, 1023, 1536, 2 ** 31].map(formatBytes), [
    "0 B",
    "1,023 B",
    "1.5 KiB",
    "2 GiB",
  ]);
  assert.deepEqual([0, 250, 61_000, 3_601_000].map(formatDuration), [
    "0 s",
    "250 ms",
    "1 min 1 s",
    "1 h",
  ]);
});

test("a path's tilde is left to the shell, and the rest is quoted", () => {
  assert.deepEqual(
    ["~/restored", "~ann/it's", "~", "/a/~/b", "~$(id)/a"].map((path) => pathFlag("d", path)),
    ["--d ~/restored", "--d ~ann/'it'\\''s'", "--d ~", "'--d=/a/~/b'", "'--d=~$(id)/a'"],
  );
});
