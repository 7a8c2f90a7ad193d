import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordBuffer } from "./record-buffer.ts";

function fixture() {
  const emitted: Uint8Array[] = [];
  const buffer = new RecordBuffer((records) => emitted.push(records));
  const chunks = (): string[] => {
    buffer.flush();
    return emitted.map((bytes) => Buffer.from(bytes).toString());
  };
  return { buffer, chunks };
}

test("number() formats like String()", () => {
  const { buffer, chunks } = fixture();
  const values = [0, 9, 10, 99, 100, 1e9, 2 ** 31 - 1, 2 ** 31, 2 ** 53 - 1, -1, 1.5];
  for (const value of values) {
    buffer.number(value);
    buffer.text(" ");
  }
  buffer.finish();
  assert.deepEqual(chunks(), [`${values.join(" ")} `]);
});

test("quotedIfPlain() appends nothing if the text needs escaping", () => {
  const { buffer, chunks } = fixture();
  for (const text of ['a"', "a\\", "a\n", "a\x7f", "a\xe9", "a\u0141"]) {
    assert.equal(buffer.quotedIfPlain(text), false, text);
  }
  assert.equal(buffer.quotedIfPlain(" a~"), true);
  assert.equal(buffer.finish(), 5);
  assert.deepEqual(chunks(), ['" a~"']);
});

test("records of any size are emitted whole, and an unfinished record is discarded", () => {
  const { buffer, chunks } = fixture();
  let expected = "";
  for (const partsCount of [1, 100, 100, 3, 900, 1]) {
    buffer.start();
    buffer.text("unfinished");
    buffer.start();
    const part = `${partsCount}`.padEnd(500, "\xe9");
    for (let i = 0; i < partsCount; i++) buffer.bytes(Buffer.from(part));
    buffer.text("\n");
    const record = `${part.repeat(partsCount)}\n`;
    assert.equal(buffer.finish(), Buffer.byteLength(record));
    expected += record;
  }
  const emitted = chunks();
  assert.ok(emitted.length > 1 && emitted.every((chunk) => chunk.endsWith("\n")));
  assert.equal(emitted.join(""), expected);
});
