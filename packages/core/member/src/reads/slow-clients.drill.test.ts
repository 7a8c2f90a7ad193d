/** A slow client neither pins the store nor blocks other clients, and still gets its response. */

import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CorruptionError } from "@kvorum/base";
import type { RequestError } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import type { RecordReaders } from "../common/record-readers.ts";
import {
  Call,
  fill,
  flush,
  nextIteration,
  onDisk,
  onMemory,
  type ReadFixture,
  readFixture,
  replaceStore,
} from "../testing/read-fixture.ts";
import {
  EVICT_IDLE_MS,
  EVICT_SENDING_MS,
  PIN_LIMIT_MS,
  SWEEP_INTERVAL_MS,
  TRIM_AFTER_MS,
} from "./limits.ts";

interface SlowRead {
  readonly call: Call;
  /** The error, null after success, or undefined while the read runs. */
  outcome: unknown;
}

function startRead(fixture: ReadFixture, call: Call, request = {}): SlowRead {
  const read: SlowRead = { call, outcome: undefined };
  void fixture.read(call, request).then((outcome) => {
    read.outcome = outcome;
  });
  return read;
}

/** Starts a read whose client stops reading after the header. */
async function stalledRead(fixture: ReadFixture, request = {}): Promise<SlowRead> {
  const read = startRead(fixture, new Call(1), request);
  while (read.call.announcedBytes < 0) await nextIteration();
  return read;
}

async function assertCompletes(read: SlowRead, expected: Buffer): Promise<void> {
  while (read.outcome === undefined) {
    read.call.drain(300_000);
    await nextIteration();
  }
  assert.equal(read.outcome, null);
  assert.ok(Buffer.concat(read.call.received).equals(expected));
}

/** Advances the sweep's clock, and lets the reads work after each sweep. */
async function pass(fixture: ReadFixture, ms: number, each = (): void => {}): Promise<void> {
  for (let passed = 0; passed < ms; passed += SWEEP_INTERVAL_MS) {
    fixture.time.advance(SWEEP_INTERVAL_MS);
    each();
    for (let i = 0; i < 5; i++) await nextIteration();
  }
}

/**
 * Compacts the store, and waits until the compacted records are deleted and the deletions are
 * committed.
 */
async function compactPhysically(fixture: ReadFixture): Promise<void> {
  fixture.compact(fixture.store.revision);
  for (let sweeps = 0; fixture.store.runCompactionSlice(); sweeps++) {
    assert.ok(sweeps < 200, "the compaction is blocked");
    await pass(fixture, SWEEP_INTERVAL_MS);
  }
  await flush(fixture);
}

test("a stalled client does not make the file grow, and then gets its response", async (context) => {
  const fixture = onDisk(context);
  await fill(fixture, 3000, 3000);
  await fixture.startThread();
  const expected = fixture.expected();
  const read = await stalledRead(fixture);
  await pass(fixture, TRIM_AFTER_MS);
  const sizes: number[] = [];
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 100; i++) fixture.put(`k${i * 30}`, `round ${round}`.padEnd(20_000, "."));
    await flush(fixture);
    await compactPhysically(fixture);
    sizes.push(fixture.backend.sizeBytes);
  }
  // The last 15 rounds wrote 30 MB.
  assert.ok(sizes.at(-1)! - sizes[4]! < 5_000_000, sizes.join(" "));
  await assertCompletes(read, expected);
  assert.equal(fixture.budget.usedBytes, 0);
  assert.deepEqual(fixture.log.lines, []);
});

for (const request of [{}, { keysOnly: true }, { sortOrder: 2, sortTarget: 3 }]) {
  test(`a trickling client gets ${JSON.stringify(request)} while all keys are overwritten and compacted`, async () => {
    const fixture = readFixture(new MemoryBackend(), { readSizes: { chunkBytes: 200 } });
    await fill(fixture, 200, 50);
    const expected = fixture.expected(request);
    const read = await stalledRead(fixture, request);
    for (let round = 0; round < 5; round++) {
      await pass(fixture, 2 * TRIM_AFTER_MS);
      for (let i = round; i < 200; i += 5) fixture.put(`k${i}`, "new");
      await compactPhysically(fixture);
      read.call.drain(1);
    }
    assert.equal(read.outcome, undefined);
    await assertCompletes(read, expected);
  });
}

test("stalled clients release their buffered chunks so that other clients are served", async () => {
  const fixture = onMemory(8 << 20);
  await fill(fixture, 1000, 2000);
  const expected = fixture.expected();
  const stalled = [await stalledRead(fixture), await stalledRead(fixture)];
  for (let i = 0; i < 20; i++) stalled.push(startRead(fixture, new Call(1)));
  const other = startRead(fixture, new Call());
  for (let i = 0; i < 500; i++) await nextIteration();
  assert.equal(fixture.budget.isShort, true);
  await pass(fixture, TRIM_AFTER_MS);
  for (const read of [other, ...stalled]) await assertCompletes(read, expected);
  assert.deepEqual(fixture.log.lines, []);
});

test("if slow clients fill the budget, only the most idle is canceled", async () => {
  const fixture = onMemory(1_000_000);
  await fill(fixture, 1000, 3000);
  const expected = fixture.expected();
  const [live, oldest] = [await stalledRead(fixture), await stalledRead(fixture)];
  await pass(fixture, 1000);
  const newer = await stalledRead(fixture);
  await pass(fixture, 2 * EVICT_IDLE_MS);
  assert.deepEqual([live.outcome, oldest.outcome], [undefined, undefined], "no read is waiting");
  live.call.drain(1);
  const other = startRead(fixture, new Call());
  await pass(fixture, 2 * SWEEP_INTERVAL_MS);
  assert.equal((oldest.outcome as RequestError).code, "TooManyRequests");
  for (const read of [other, live, newer]) await assertCompletes(read, expected);
  assert.deepEqual(fixture.log.lines, ["warn: canceled a large read of a slow client"]);
});

test("a trickling client cannot keep the whole budget from another read indefinitely", async () => {
  const fixture = readFixture(new MemoryBackend(), {
    limitBytes: 30_000,
    readSizes: { chunkBytes: 10 },
  });
  await fill(fixture, 1000, 20);
  const trickling = await stalledRead(fixture);
  const other = startRead(fixture, new Call());
  await pass(fixture, EVICT_SENDING_MS - 1000, () => trickling.call.drain(1));
  assert.deepEqual([trickling.outcome, other.outcome], [undefined, undefined]);
  await pass(fixture, 2000, () => trickling.call.drain(1));
  assert.equal((trickling.outcome as RequestError).code, "TooManyRequests");
  await assertCompletes(other, fixture.expected());
});

for (const limit of ["time", "growth"]) {
  test(`a read whose records do not fit into memory delays a compaction up to a ${limit} limit`, async (context) => {
    const fixture = onDisk(context, 600_000, 40 << 20);
    await fill(fixture, 500, 3000);
    const read = await stalledRead(fixture);
    for (let i = 0; i < 500; i++) fixture.put(`k${i}`, "new");
    fixture.compact(fixture.store.revision);
    await pass(fixture, limit === "time" ? PIN_LIMIT_MS - 1000 : 1000);
    assert.equal(read.outcome, undefined);
    assert.equal(fixture.store.runCompactionSlice(2000), true);
    if (limit === "growth") for (let i = 0; i < 6; i++) fixture.put("other", "x".repeat(1 << 20));
    await flush(fixture);
    await pass(fixture, 2000);
    assert.equal((read.outcome as unknown as RequestError).code, "TooManyRequests");
    assert.equal(fixture.store.runCompactionSlice(2000), false);
    assert.equal(fixture.budget.usedBytes, 0);
  });
}

test("reads on a reader thread and defragmentations do not disturb each other", async (context) => {
  const fixture = onDisk(context, 4 << 20);
  await fill(fixture, 3000, 3000);
  await fixture.startThread();
  const expected = fixture.expected();
  const stalled = await stalledRead(fixture);
  let isDefragmenting = true;
  const readContinuously = async (): Promise<void> => {
    while (isDefragmenting) await assertCompletes(startRead(fixture, new Call()), expected);
  };
  const readers = [readContinuously(), readContinuously(), readContinuously()];
  for (let i = 0; i < 3; i++) await fixture.backend.defragment();
  isDefragmenting = false;
  await Promise.all(readers);
  await assertCompletes(stalled, expected);
  assert.deepEqual(fixture.log.lines, []);
});

for (const waitMs of [0, 20_000]) {
  test(`a client that continues ${waitMs} ms after a snapshot gets the old contents`, async (context) => {
    const fixture = onDisk(context);
    await fill(fixture, 3000, 3000);
    await fixture.startThread();
    const expected = fixture.expected();
    const read = await stalledRead(fixture);
    await pass(fixture, TRIM_AFTER_MS);
    const leader = onDisk(context);
    for (let i = 0; i < 2000; i++) leader.put(`k${i}`, "from the leader".padEnd(1000, "."));
    await leader.backend.close();
    const views = context.mock.method(fixture.backend, "openRevisions");
    await replaceStore(fixture, join(leader.directory, "kvorum.mdb"));
    const close = context.mock.method(views.mock.calls[0]!.result!, "close");
    await assertCompletes(startRead(fixture, new Call()), fixture.expected());
    await pass(fixture, waitMs);
    assert.equal(close.mock.callCount(), waitMs > 0 ? 1 : 0, "the old file is released");
    await assertCompletes(read, expected);
    assert.equal(close.mock.callCount(), 1);
    assert.deepEqual(fixture.log.lines, []);
  });
}

test("a corrupt record that a reader thread finds fails the read with a CorruptionError", async (context) => {
  const fixture = onDisk(context);
  await fill(fixture, 3000, 3000);
  fixture.put("k2000", "PRECIOUS");
  await flush(fixture);
  await fixture.startThread();
  const path = join(fixture.directory, "kvorum.mdb");
  const file = openSync(path, "r+");
  writeSync(file, "X", readFileSync(path).indexOf("PRECIOUS"));
  closeSync(file);
  assert.ok((await fixture.read(new Call())) instanceof CorruptionError);
  assert.equal(fixture.budget.usedBytes, 0);
});

test("if a reader thread fails, the read continues on the main thread", async () => {
  const readers: RecordReaders = {
    budgetBytes: 64 << 20,
    tryFetch: (_backend, _request, done) => {
      setImmediate(() => done({ rows: 0, length: 0, chunks: [], error: "EMFILE" }));
      return true;
    },
    countLocalRead: () => {},
    close: () => Promise.resolve(),
  };
  const fixture = readFixture(new MemoryBackend(), { readers });
  await fill(fixture, 1000, 2000);
  await assertCompletes(startRead(fixture, new Call()), fixture.expected());
  assert.deepEqual(fixture.log.lines, [
    "warn: reader thread failed; reading on the main thread: EMFILE",
  ]);
  assert.equal(fixture.time.waitingCount, 0, "the sweep stops with the last read");
});
