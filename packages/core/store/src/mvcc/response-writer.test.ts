import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteSlab } from "./byte-slab.ts";
import { ResponseWriter } from "./response-writer.ts";

const filled = (size: number, byte: number): Uint8Array => new Uint8Array(size).fill(byte);

function respond(writer: ResponseWriter, size: number, byte: number): Uint8Array {
  writer.raw(filled(size, byte));
  return writer.finish();
}

for (const size of [50_000, 200_000]) {
  test(`a recycled body of ${size} bytes provides the memory of exactly one later body`, () => {
    const writer = new ResponseWriter(new ByteSlab());
    const first = respond(writer, size, 1);
    writer.recycle(first);
    const second = respond(writer, size - 100, 2);
    const third = respond(writer, size, 3);
    assert.equal(second.buffer, first.buffer);
    assert.deepEqual([second, third], [filled(size - 100, 2), filled(size, 3)]);
  });

  test(`recycling an earlier body does not release a later one of ${size} bytes`, () => {
    const writer = new ResponseWriter(new ByteSlab());
    const earlier = respond(writer, size, 1);
    const later = respond(writer, size, 2);
    writer.recycle(earlier);
    respond(writer, size, 3);
    assert.deepEqual(new Set(later), new Set([2]));
  });

  test(`recycling another array does not release a body of ${size} bytes`, () => {
    const writer = new ResponseWriter(new ByteSlab());
    const kept = respond(writer, size, 1);
    writer.recycle(filled(size, 0));
    writer.recycle(respond(writer, 100, 2));
    respond(writer, size, 3);
    assert.deepEqual(kept, filled(size, 1));
  });
}

test("a body does not retain a much larger recycled buffer, and a huge one is not kept", () => {
  const writer = new ResponseWriter(new ByteSlab());
  writer.recycle(respond(writer, 200_000, 1));
  assert.equal(respond(writer, 20_000, 2).buffer.byteLength, 20_000);
  const huge = respond(writer, 1 << 20, 3);
  writer.recycle(huge);
  assert.notEqual(respond(writer, 1 << 20, 4).buffer, huge.buffer);
});
