import assert from "node:assert/strict";
import { test } from "node:test";
import { quoteBytes } from "@kvorum/base";
import { Output } from "./output-buffer.ts";

test("Output keeps the order and content of parts of any size across chunks", () => {
  const chunks: Buffer[] = [];
  const expected: Uint8Array[] = [];
  const output = new Output((bytes) => chunks.push(Buffer.from(bytes)));
  for (const length of [0, 1, 7, 33, 128, 129, 1023, 70_000, 2, 600_000, 5]) {
    const bytes = Uint8Array.from({ length }, (_, i) => i * 7);
    const text = `a${"é键😀".repeat(length)}`;
    output.text(text).bytes(bytes).quoted(bytes).escaped(bytes).line("end");
    output.base64(bytes);
    const escaped = bytes.toHex().replace(/../g, "\\x$&");
    expected.push(Buffer.from(text), bytes, Buffer.from(`${quoteBytes(bytes)}${escaped}end\n`));
    expected.push(Buffer.from(bytes.toBase64()));
  }
  output.flush();
  assert.ok(chunks.length > 1);
  assert.ok(Buffer.concat(chunks).equals(Buffer.concat(expected)));
});
