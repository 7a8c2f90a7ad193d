/**
 * Large reads from the request to the last byte, on both kinds of readers: slow clients, little
 * memory, clients that leave, permissions that go, stores that are replaced.
 */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { crc32c, Scheduler, SeededRandom } from "@kvorum/base";
import { systemClock, wakefulTimers } from "@kvorum/base/system";
import { FakeTime } from "@kvorum/base/testing";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { type Backend, LmdbBackend, MemoryBackend } from "@kvorum/storage";
import { type ReadSizes, Store } from "@kvorum/store";
import { SlicedJobs } from "../upkeep/sliced-jobs.ts";
import { LargeReads } from "./large-reads.ts";
import { WINDOW_PIECES } from "./limits.ts";
import { ReadBudget } from "./read-budget.ts";
import type { RecordReaders } from "./record-readers.ts";
import { SlicedReaders } from "./sliced-readers.ts";
import { ThreadReaders } from "./thread-readers.ts";

const HEADER = Buffer.from([0x0a, 0x02, 0x18, 0x07]);

/** A client that takes `roomBytes` at a time. */
class Call {
  readonly peer = { address: "here", tlsCommonName: null };
  isOpen = true;
  received: Uint8Array[] = [];
  announcedBytes = -1;
  receivedBytes = 0;
  #room: number;
  #onDrain: (() => void) | null = null;
  #onCancel: (() => void) | null = null;

  constructor(roomBytes = Number.POSITIVE_INFINITY) {
    this.#room = roomBytes;
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }
  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }
  respondInParts(bytes: number): void {
    this.announcedBytes = bytes;
  }
  respondPart(part: Uint8Array): boolean {
    assert.ok(this.isOpen, "an answer that is whole gets more");
    this.received.push(Uint8Array.from(part));
    this.receivedBytes += part.length;
    this.#room -= part.length;
    assert.ok(this.receivedBytes <= this.announcedBytes);
    if (this.receivedBytes === this.announcedBytes) this.isOpen = false;
    return this.isOpen && this.#room > 0;
  }
  fail(): void {
    this.isOpen = false;
  }
  /** Takes what it was sent, and as much again. */
  drain(roomBytes: number): void {
    this.#room = roomBytes;
    if (this.isOpen) this.#onDrain?.();
  }
  cancel(): void {
    this.isOpen = false;
    this.#onCancel?.();
  }
}

interface Site {
  readonly jobs: SlicedJobs;
  readonly backend: Backend;
  readonly store: Store;
  readonly reads: LargeReads;
  readonly budget: ReadBudget;
  put(key: string, value: string): void;
  /** Compacts, and deletes as much as it may now. */
  compact(revision: number): void;
  /** Reads, and resolves with the error at the end, null for none. */
  read(
    call: Call,
    request?: Partial<etcdserverpb.RangeRequest>,
    checkAgain?: () => void,
  ): Promise<unknown>;
}

interface SiteOnDisk extends Site {
  /** Resolves when a thread reads; the first reads start it and are done without it. */
  startThread(): Promise<void>;
  readonly readers: ThreadReaders;
  /** As the readers see it. */
  readonly time: { nowMs: number };
}

function siteOn(
  backend: Backend,
  readers: RecordReaders,
  limitBytes = 64 << 20,
  readSizes: Partial<ReadSizes> = {},
): Site {
  // One step for each turn.
  const jobs = new SlicedJobs({
    clock: systemClock,
    scheduler: new Scheduler({ clock: systemClock, timers: wakefulTimers }, 0),
  });
  const store = Store.open({
    backend,
    crc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: 0,
    readSizes,
  });
  const budget = new ReadBudget({ limitBytes, maxWaiting: 100 });
  const reads = new LargeReads({ store, backend, readers, jobs, budget });
  let index = 0;
  const apply = (request: Parameters<typeof etcdserverpb.encodeInternalRaftRequest>[0]): void => {
    const data = etcdserverpb.encodeInternalRaftRequest({ header: { ID: 1n }, ...request });
    store.apply({ index: ++index, term: 1, type: 0, data }, { nowMs: 0 });
  };
  const put = (key: string, value: string): void =>
    apply({ put: { key: Buffer.from(key), value: Buffer.from(value) } });
  const compact = (revision: number): void => {
    apply({ compaction: { revision } });
    for (let i = 0; i < 10; i++) store.runCompactionSlice();
    backend.commit();
  };
  const read: Site["read"] = (call, request = {}, checkAgain = () => {}) =>
    new Promise((resolve) => {
      const whole = { ...etcdserverpb.createRangeRequest(), ...request };
      reads.answer(
        { ...whole, key: Buffer.from("k"), rangeEnd: Buffer.from("l") },
        {
          call: call,
          header: () => HEADER,
          checkAgain,
          ended: resolve,
        },
      );
    });
  return { jobs, backend, store, reads, budget, put, compact, read };
}

async function fill(site: Site, keysCount: number, valueBytes: number): Promise<void> {
  for (let i = 0; i < keysCount; i++) site.put(`k${i}`, String(i).padEnd(valueBytes, "."));
  await new Promise<void>((resolve) => site.backend.flush(() => resolve()));
  // These are in no commit yet when they are read.
  for (let i = 0; i < 50; i++) site.put(`k${i}`, `fresh ${i}`);
}

function onMemory(limitBytes?: number): Site {
  const ports = { clock: systemClock, timers: wakefulTimers };
  return siteOn(new MemoryBackend(), new SlicedReaders(ports), limitBytes);
}

function onDisk(context: TestContext, limitBytes?: number): SiteOnDisk {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-reads-"));
  const backend = LmdbBackend.open({
    directory,
    timers: new FakeTime(),
    onFailure: (error) => {
      throw error;
    },
  });
  const sliced = new SlicedReaders({ clock: systemClock, timers: wakefulTimers });
  let slicedCount = 0;
  const fallback: RecordReaders = {
    budgetBytes: sliced.budgetBytes,
    open: (...asked) => {
      slicedCount++;
      return sliced.open(...asked);
    },
    close: () => sliced.close(),
  };
  const time = { nowMs: 0 };
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => 0 };
  const readers = new ThreadReaders({ fallback, maxThreads: 1, clock, timers: wakefulTimers });
  const site = siteOn(backend, readers, limitBytes);
  const startThread = async (): Promise<void> => {
    for (let before = -1; before < slicedCount; ) {
      before = slicedCount;
      assert.equal(await site.read(new Call()), null);
    }
  };
  // Threads do not keep a process alive; in a member its sockets do.
  const alive = setInterval(() => {}, 1000);
  context.after(async () => {
    clearInterval(alive);
    await site.reads.close();
    await backend.close();
    rmSync(directory, { recursive: true });
  });
  return { ...site, startThread, readers, time };
}

async function filledOnMemory(): Promise<Site> {
  const site = onMemory();
  await fill(site, 3000, 3000);
  return site;
}

async function filledOnDisk(context: TestContext): Promise<Site> {
  const site = onDisk(context);
  await fill(site, 3000, 3000);
  await site.startThread();
  return site;
}

const kinds = { sliced: filledOnMemory, threads: filledOnDisk };

for (const [name, open] of Object.entries(kinds)) {
  test(`${name}: answers are those of Store.range, however slowly the client takes them`, async (context) => {
    const site = await open(context);
    for (const request of [{}, { limit: 1500 }, { keysOnly: true }, { sortOrder: 2 }]) {
      const expected = site.store.range({
        ...etcdserverpb.createRangeRequest(),
        ...request,
        key: Buffer.from("k"),
        rangeEnd: Buffer.from("l"),
      }).body;
      const call = new Call(100_000);
      const ended = site.read(call, request);
      let isOver = false;
      ended.then(
        () => {
          isOver = true;
        },
        () => {},
      );
      while (!isOver) {
        call.drain(400_000);
        await new Promise((resolve) => setImmediate(resolve));
      }
      assert.equal(await ended, null);
      assert.deepEqual(Buffer.concat(call.received), Buffer.concat([HEADER, expected]));
      assert.equal(site.budget.usedBytes, 0);
    }
  });
}

test("a thread that keeps up with a quick client gives it one window of pieces in a turn", async (context) => {
  const site = onDisk(context, 3 << 20);
  await fill(site, 3000, 3000);
  await site.startThread();
  const call = new Call();
  const respondPart = call.respondPart.bind(call);
  call.respondPart = (part) => {
    // The reader has time to make the next piece meanwhile.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    return respondPart(part);
  };
  const ended = site.read(call);
  while (call.isOpen) {
    const before = call.received.length;
    await new Promise((resolve) => setImmediate(resolve));
    const limit = before === 0 ? (3 << 20) / site.store.readSizes.pieceBytes : WINDOW_PIECES;
    // The first turn has what was kept until the length was known; head and tail are parts too.
    assert.ok(call.received.length - before <= limit + 1, `${call.received.length - before} parts`);
  }
  assert.equal(await ended, null);
});

test("a thread starts for short reads only when they come thick and fast", async (context) => {
  const site = onDisk(context);
  await fill(site, 3000, 3000);
  for (let i = 0; i < 3; i++) {
    site.time.nowMs += 1000;
    assert.equal(await site.read(new Call()), null);
  }
  assert.equal(site.readers.threadsCount, 0);
  assert.equal(await site.read(new Call()), null);
  assert.equal(site.readers.threadsCount, 1);
});

test("with little memory the length is measured first, and the answer read again", async (context) => {
  const site = onDisk(context, 3 << 20);
  await fill(site, 4000, 3000);
  await site.startThread();
  const calls = Array.from({ length: 5 }, () => new Call());
  const expected = site.store.range({
    ...etcdserverpb.createRangeRequest(),
    key: Buffer.from("k"),
    rangeEnd: Buffer.from("l"),
  }).body;
  const ends = await Promise.all(calls.map((call) => site.read(call)));
  assert.deepEqual(ends, [null, null, null, null, null]);
  for (const call of calls) {
    assert.ok(Buffer.concat(call.received).equals(Buffer.concat([HEADER, expected])));
  }
  assert.equal(site.budget.usedBytes, 0);
});

test("a client that leaves gives its memory back, whenever it does", async () => {
  const site = onMemory();
  await fill(site, 2000, 2000);
  for (let turns = 0; turns < 12; turns++) {
    const call = new Call(1000);
    site.read(call).catch(() => assert.fail("nobody hears of a canceled call"));
    for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve));
    call.cancel();
    assert.equal(site.budget.usedBytes, 0, `after ${turns} turns`);
  }
  site.store.holdRevisions()();
});

test("a permission that is taken away meanwhile fails the read before its first byte", async () => {
  const site = onMemory();
  await fill(site, 2000, 2000);
  const call = new Call();
  const error = await site.read(call, {}, () => {
    throw new RequestError("AuthOldRevision");
  });
  assert.equal((error as RequestError).code, "AuthOldRevision");
  assert.equal(call.announcedBytes, -1);
});

test("failAll() ends reads that run and reads that wait", async () => {
  const site = onMemory(1 << 20);
  await fill(site, 2000, 2000);
  const ended = [site.read(new Call(10)), site.read(new Call(10)), site.read(new Call(10))];
  site.reads.failAll(new RequestError("Stopped"));
  for (const end of ended) assert.equal(((await end) as RequestError).code, "Stopped");
  assert.equal(site.budget.usedBytes, 0);
});

test("a store that is replaced meanwhile gives the old answer or the new one, never a mixture", async () => {
  const readSizes = { sliceKeys: 3, firstListRecords: 2, listRecords: 5, pieceBytes: 100 };
  const seen = new Set<string>();
  const ports = { clock: systemClock, timers: wakefulTimers };
  for (let turns = 0; turns < 40; turns++) {
    const [site, other] = ["old", "new"].map((value) => {
      const one = siteOn(new MemoryBackend(), new SlicedReaders(ports), undefined, readSizes);
      for (let i = 0; i < 40; i++) one.put(`k${i}`, value);
      one.backend.commit();
      return one;
    }) as [Site, Site];
    for (let i = 0; i < 5; i++) other.put(`k${i}x`, "new");
    other.backend.commit();
    const call = new Call();
    const ended = site.read(call);
    for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve));
    site.jobs.abortAll(new RequestError("Stopped"));
    const built = { content: other.backend } as unknown as Parameters<Backend["replace"]>[0];
    await new Promise<void>((resolve) => {
      site.backend.replace(built, () => {
        site.store.reload(site.backend);
        resolve();
      });
    });
    assert.equal(await ended, null);
    const answer = etcdserverpb.decodeRangeResponse(Buffer.concat(call.received));
    const values = new Set(answer.kvs.map(({ value }) => Buffer.from(value).toString()));
    assert.equal(values.size, 1, `after ${turns} turns: ${[...values].join(" and ")}`);
    const [value] = [...values];
    assert.equal(answer.kvs.length, value === "old" ? 40 : 45);
    assert.equal(answer.count, answer.kvs.length);
    seen.add(value!);
  }
  assert.deepEqual([...seen].sort(), ["new", "old"], "both cases came about");
});

test("a compaction in the middle of a read takes nothing from it", async () => {
  const readSizes = { sliceKeys: 3, firstListRecords: 2, listRecords: 5, pieceBytes: 100 };
  const ports = { clock: systemClock, timers: wakefulTimers };
  for (let turns = 0; turns < 30; turns += 3) {
    const site = siteOn(new MemoryBackend(), new SlicedReaders(ports), undefined, readSizes);
    for (let i = 0; i < 40; i++) site.put(`k${i}`, "old");
    const { revision } = site.store;
    for (let i = 0; i < 40; i++) site.put(`k${i}`, "new");
    site.backend.commit();
    const call = new Call();
    const ended = site.read(call, { revision });
    for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve));
    site.compact(site.store.revision);
    const end = await ended;
    assert.equal(end, null);
    const { kvs } = etcdserverpb.decodeRangeResponse(Buffer.concat(call.received));
    assert.equal(kvs.length, 40);
    for (const { value } of kvs) assert.equal(Buffer.from(value).toString(), "old");
    while (site.store.runCompactionSlice()) site.backend.commit();
    const late = await site.read(new Call(), { revision });
    assert.equal((late as RequestError).code, "Compacted");
  }
});

test("revisions that cannot be read fail at once", async () => {
  const site = onMemory();
  await fill(site, 10, 10);
  const error = await site.read(new Call(), { revision: 1_000_000 });
  assert.equal((error as RequestError).code, "FutureRev");
});

// Transactions ---------------------------------------------------------------------------------

type TxnFields = Parameters<typeof etcdserverpb.encodeTxnRequest>[0];

const ALL_KEYS = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

function askTxn(site: Site, fields: TxnFields, call: Call, checkAgain = (): void => {}) {
  const request = etcdserverpb.decodeTxnRequest(etcdserverpb.encodeTxnRequest(fields));
  const asked = {
    call,
    ends: [] as unknown[],
    revision: 0,
    answerNow: () => Buffer.concat([HEADER, site.store.txnReadOnly(request).body]),
  };
  const header = (revision: number): Uint8Array => {
    asked.revision = revision;
    return HEADER;
  };
  site.reads.answerTxn(request, { call, header, checkAgain, ended: (end) => asked.ends.push(end) });
  return asked;
}

function randomTxn(random: SeededRandom, depth = 0): TxnFields {
  const sometimes = (limit: number): number => (random.below(3) === 0 ? random.below(limit) : 0);
  const range = () => ({
    key: Buffer.from(`k${random.below(30)}`),
    rangeEnd: Buffer.from(["", "k3", "l", "\0"][random.below(4)]!),
    limit: sometimes(20),
    sortOrder: sometimes(3),
    sortTarget: sometimes(5),
    keysOnly: sometimes(2) > 0,
    countOnly: sometimes(2) > 0,
    minModRevision: sometimes(200),
  });
  const ops = () =>
    Array.from({ length: random.below(5) }, () =>
      depth < 2 && random.below(4) === 0
        ? { requestTxn: randomTxn(random, depth + 1) }
        : { requestRange: range() },
    );
  const compare = [{ ...ALL_KEYS, result: random.below(4), version: 0n }];
  return { compare, success: ops(), failure: ops() };
}

test("transactions answer as the store did at their revision, whatever happens meanwhile", async () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = new SeededRandom(seed);
    const readers = new SlicedReaders({ clock: systemClock, timers: wakefulTimers });
    const sizes = { pieceBytes: 256, sliceKeys: 16, smallKeys: 4 };
    const site = siteOn(new MemoryBackend(), readers, 1000 << random.below(7), sizes);
    await fill(site, 60, 40);
    const all = [1, 2, 3].map(() => askTxn(site, randomTxn(random), new Call(random.below(900))));
    const expected = new Map<number, Buffer[]>();
    const note = () =>
      expected.set(
        site.store.revision,
        all.map((one) => one.answerNow()),
      );
    const canceled = new Set<Call>();
    note();
    for (let turn = 0; all.some(({ call }) => call.isOpen); turn++) {
      assert.ok(turn < 10_000, `seed ${seed}: no end`);
      const { call } = all[random.below(all.length)]!;
      const event = turn < 60 ? random.below(60) : 60;
      if (event < 8) {
        site.put(`k${random.below(70)}`, `turn ${turn}`);
        if (event < 3) site.compact(site.store.revision);
        note();
      } else if (event < 10) site.jobs.abortAll(new RequestError("Stopped"));
      else if (event === 10 && call.isOpen) {
        canceled.add(call);
        call.cancel();
      } else call.drain(random.below(2000));
      await nextTurn();
    }
    for (const [i, { call, ends, revision }] of all.entries()) {
      assert.deepEqual(ends, canceled.has(call) ? [] : [null], `seed ${seed}`);
      if (canceled.has(call)) continue;
      assert.deepEqual(Buffer.concat(call.received), expected.get(revision)![i], `seed ${seed}`);
    }
    assert.deepEqual([site.budget.usedBytes, site.budget.waitingCount], [0, 0], `seed ${seed}`);
  }
});

test("transactions with answers far beyond the budget wait for it, and stay within it", async (context) => {
  const limitBytes = 3 << 20;
  const site = onDisk(context, limitBytes);
  await fill(site, 3000, 3000);
  await site.startThread();
  const success = [{ requestRange: ALL_KEYS }, { requestRange: { ...ALL_KEYS, sortOrder: 2 } }];
  const all = [1, 2, 3].map(() => askTxn(site, { success }, new Call(1)));
  let mostWaiting = 0;
  while (all.some(({ ends }) => ends.length === 0)) {
    mostWaiting = Math.max(mostWaiting, site.budget.waitingCount);
    assert.ok(site.budget.usedBytes <= limitBytes);
    for (const { call } of all) call.drain(400_000);
    await nextTurn();
  }
  assert.equal(mostWaiting, 2);
  for (const { call, answerNow } of all)
    assert.ok(Buffer.concat(call.received).equals(answerNow()));
  assert.equal(site.budget.usedBytes, 0);
});

test("a transaction sends nothing when its permission, its revision or the member is gone", async () => {
  const site = await filledOnMemory();
  site.compact(10);
  const success = [{ requestRange: ALL_KEYS }, { requestRange: ALL_KEYS }];
  const stopped = askTxn(site, { success }, new Call());
  site.reads.failAll(new RequestError("Stopped"));
  const refused = askTxn(site, { success }, new Call(), () => {
    throw new RequestError("AuthOldRevision");
  });
  const old = askTxn(
    site,
    { success: [{ requestRange: { ...ALL_KEYS, revision: 5 } }] },
    new Call(),
  );
  const all = [stopped, refused, old];
  while (all.some(({ ends }) => ends.length === 0)) await nextTurn();
  const codes = all.flatMap(({ ends }) => ends.map((error) => (error as RequestError).code));
  assert.deepEqual(codes, ["Stopped", "AuthOldRevision", "Compacted"]);
  for (const { call } of all) assert.equal(call.announcedBytes, -1);
  assert.equal(site.budget.usedBytes, 0);
});
