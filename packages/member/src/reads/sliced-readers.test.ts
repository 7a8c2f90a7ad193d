import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { MemoryBackend } from "@kvorum/storage";
import { SlicedReaders } from "./sliced-readers.ts";

const form = {
  order: { by: "listed", isDescending: false },
  limit: Number.POSITIVE_INFINITY,
  hasValues: true,
  hasLeases: true,
  pieceBytes: 1024,
  maxRecords: 1,
} as const;

test("a reading that ends early hears nothing, and leaves no timer behind", async () => {
  const time = new FakeTime();
  const readers = new SlicedReaders({ clock: time, timers: time });
  const unwanted = (): void => assert.fail("told after its end");
  const events = { opened: unwanted, piece: unwanted, measured: unwanted, failed: unwanted };
  readers.open(new MemoryBackend(), form, events).close([]);
  assert.equal(time.waitingCount, 0);
  readers.open(new MemoryBackend(), form, events).measure();
  await readers.close();
  assert.equal(time.waitingCount, 0);
});
