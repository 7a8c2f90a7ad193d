import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "@kvorum/storage";
import type { RecordReaders } from "../common/record-readers.ts";
import { Call, fill, readFixture } from "../testing/read-fixture.ts";

test("a range requests a reader thread after two slices that waited for the disk", async () => {
  let clockReads = 0;
  const nowMs = (): number => 20 * clockReads++;
  const backend = Object.assign(new MemoryBackend(), { nowMs });
  const coldRequests: (boolean | undefined)[] = [];
  const readers: RecordReaders = {
    budgetBytes: 64 << 20,
    tryFetch(_backend, { isCold }) {
      coldRequests.push(isCold);
      return false;
    },
    countLocalRead() {},
    async close() {},
  };
  const fixture = readFixture(backend, { readers });
  await fill(fixture, 50, 10);
  const call = new Call();
  assert.equal(await fixture.read(call), null);
  assert.deepEqual(coldRequests.slice(0, 3), [false, false, true]);
  assert.deepEqual(Buffer.concat(call.received), fixture.expected());
});
