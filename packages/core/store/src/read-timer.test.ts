import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import type { Backend } from "./backend-port.ts";
import { scanInSlices } from "./mvcc/sliced-scan.ts";
import { ReadTimer } from "./read-timer.ts";
import { MemoryBackend } from "./testing/memory-backend.ts";
import { bytes, finish, rangeRequest, StoreHarness } from "./testing/store-harness.ts";
import { CatchUpPass } from "./watch/catch-up-pass.ts";

const KEYS = 100;
const COLD_READ_MS = 4;
/** The timer starts after the first record, and reads the clock after the third and the seventh. */
const MAX_SLICE_MS = 7 * COLD_READ_MS;
const ALL = rangeRequest("k", { rangeEnd: "l" });

/** A backend whose clock advances with each record that is read. */
class SlowBackend extends MemoryBackend {
  readMs = 0;
  #elapsedMs = 0;
  readonly nowMs = (): number => this.#elapsedMs;

  override getRevision(main: number, sub: number): Uint8Array | undefined {
    this.#elapsedMs += this.readMs;
    return super.getRevision(main, sub);
  }

  override scan(...[bucket, range, visit]: Parameters<Backend["scan"]>): void {
    super.scan(bucket, range, (key, value) => {
      this.#elapsedMs += this.readMs;
      return visit(key, value);
    });
  }
}

function coldStore() {
  const backend = new SlowBackend();
  const harness = new StoreHarness({}, backend);
  for (let i = 0; i < 2 * KEYS; i++) harness.put(`k${i % KEYS}`, "value");
  /** Runs the steps with a cold cache, and checks that each one is short. */
  const runCold = <Result>(steps: Generator<void, Result>): Result => {
    backend.readMs = COLD_READ_MS;
    for (const firstMs = backend.nowMs(); ;) {
      const startMs = backend.nowMs();
      const step = steps.next();
      assert.ok(backend.nowMs() - startMs <= MAX_SLICE_MS, `${backend.nowMs() - startMs} ms`);
      if (step.done !== true) continue;
      assert.ok(backend.nowMs() - firstMs >= KEYS * COLD_READ_MS);
      return step.value;
    }
  };
  return { backend, harness, store: harness.store, runCold };
}

test("a range that waits for the disk is not small, and is read in short slices", () => {
  const { backend, store, runCold } = coldStore();
  assert.notEqual(store.smallRange(ALL), null);
  backend.readMs = COLD_READ_MS;
  assert.equal(store.smallRange(ALL), null);
  const success = [{ ...etcdserverpb.createRequestOp(), requestRange: ALL }];
  assert.equal(store.smallTxnReadOnly({ compare: [], success, failure: [] }), null);
  assert.ok(backend.nowMs() <= 2 * MAX_SLICE_MS);
  const read = store.pinRead(ALL);
  finish(read.select());
  function* readRecords(): Generator<void, void> {
    for (let row = 0; row < KEYS; yield) row += read.ranges[0]!.read(row).rows;
  }
  runCold(readRecords());
});

test("HashKV, scans, watch catch-up and compaction yield while they wait for the disk", () => {
  const { backend, harness, store, runCold } = coldStore();
  const warm = harness.hashKv(0);
  assert.deepEqual(runCold(store.hashKv(0)), warm);
  let count = 0;
  runCold(scanInSlices(backend, "key", { start: bytes(""), end: null }, () => count++));
  assert.equal(count, 2 * KEYS);
  runCold(new CatchUpPass(store.history, 512, 4096).read(2));
  harness.compact(store.revision, { isFinished: false });
  function* compact(): Generator<void, void> {
    while (store.runCompactionSlice()) yield;
  }
  runCold(compact());
  assert.equal(store.counters.compactedRevisionsTotal, KEYS);
});

test("cached records share clock reads, and a slice that becomes slow still ends soon", () => {
  let [elapsedMs, clockReads] = [0, 0];
  const timer = new ReadTimer({
    nowMs() {
      clockReads++;
      return elapsedMs;
    },
  });
  for (let i = 0; i < 1000; i++) assert.equal(timer.count(), false);
  assert.ok(clockReads < 70, `${clockReads} clock reads`);
  do elapsedMs += COLD_READ_MS;
  while (!timer.count());
  assert.ok(elapsedMs <= 18 * COLD_READ_MS, `${elapsedMs} ms`);
});
