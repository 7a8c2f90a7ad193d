/** A store with LargeReads, and a client with manual flow control. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { crc32c, GRPC_REQUESTER, Scheduler } from "@kvorum/base";
import { referencedTimers, systemClock } from "@kvorum/base/system";
import { FakeTime } from "@kvorum/base/testing";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { type Backend, type BuiltStore, LmdbBackend, MemoryBackend } from "@kvorum/storage";
import { type ReadSizes, Store } from "@kvorum/store";
import { SlicedJobs } from "../background/sliced-jobs.ts";
import type { RecordReaders } from "../common/record-readers.ts";
import { LargeReads } from "../reads/large-reads.ts";
import { ReadBudget } from "../reads/read-budget.ts";
import { ThreadReaders } from "../reads/thread-readers.ts";
import { recordLog } from "./fakes.ts";

export const HEADER: Buffer = Buffer.from([0x0a, 0x02, 0x18, 0x07]);
export const ALL_KEYS: { key: Buffer; rangeEnd: Buffer } = {
  key: Buffer.from("k"),
  rangeEnd: Buffer.from("l"),
};

export function nextIteration(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A client that accepts `windowBytes` and then applies backpressure. */
export class Call {
  readonly requester = GRPC_REQUESTER;
  readonly peer: { address: string } = { address: "here" };
  isOpen = true;
  received: Uint8Array[] = [];
  announcedBytes = -1;
  receivedBytes = 0;
  #window: number;
  #onDrain: (() => void) | null = null;
  #onCancel: (() => void) | null = null;

  constructor(windowBytes: number = Number.POSITIVE_INFINITY) {
    this.#window = windowBytes;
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
    assert.ok(this.isOpen, "a complete response received more bytes");
    this.received.push(Uint8Array.from(part));
    this.receivedBytes += part.length;
    this.#window -= part.length;
    assert.ok(this.receivedBytes <= this.announcedBytes);
    if (this.receivedBytes === this.announcedBytes) this.isOpen = false;
    return this.isOpen && this.#window > 0;
  }
  fail(): void {
    this.isOpen = false;
  }
  /** Opens the window again. */
  drain(windowBytes: number): void {
    this.#window = windowBytes;
    if (this.isOpen) this.#onDrain?.();
  }
  cancel(): void {
    this.isOpen = false;
    this.#onCancel?.();
  }
}

export interface ReadFixture {
  readonly jobs: SlicedJobs;
  readonly backend: Backend;
  readonly store: Store;
  readonly reads: LargeReads;
  readonly budget: ReadBudget;
  /** Drives the sweep of slow clients. */
  readonly time: FakeTime;
  readonly log: ReturnType<typeof recordLog>;
  put(key: string, value: string): void;
  /** Compacts the store, and deletes every compacted revision that can be deleted now. */
  compact(revision: number): void;
  /** Reads ALL_KEYS. Resolves with the error, or null on success. */
  read(
    call: Call,
    request?: Partial<etcdserverpb.RangeRequest>,
    checkAgain?: () => void,
  ): Promise<unknown>;
  /** The response that a read of ALL_KEYS would get now. */
  expected(request?: Partial<etcdserverpb.RangeRequest>): Buffer;
}

export interface ReadFixtureOptions {
  readonly readers?: RecordReaders;
  readonly limitBytes?: number | undefined;
  readonly readSizes?: Partial<ReadSizes>;
  readonly quotaBackendBytes?: number;
  readonly time?: FakeTime;
}

export function readFixture(backend: Backend, options: ReadFixtureOptions = {}): ReadFixture {
  const {
    readers = null,
    limitBytes = 64 << 20,
    readSizes = {},
    quotaBackendBytes = 0,
    time = new FakeTime(),
  } = options;
  // One step per event-loop iteration.
  const scheduler = new Scheduler({ clock: systemClock, timers: referencedTimers }, 0);
  const jobs = new SlicedJobs({ clock: systemClock, scheduler });
  const store = Store.open({
    backend,
    crc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes,
    readSizes,
  });
  const budget = new ReadBudget({ clock: time, limitBytes, maxWaiting: 100 });
  const log = recordLog();
  const reads = new LargeReads({
    store,
    backend,
    readers,
    jobs,
    budget,
    clock: time,
    timers: time,
    logger: log.log,
  });
  const apply = (request: Parameters<typeof etcdserverpb.encodeInternalRaftRequest>[0]): void => {
    const data = etcdserverpb.encodeInternalRaftRequest({ header: { ID: 1n }, ...request });
    store.apply({ index: store.appliedIndex + 1, term: 1, type: 0, data }, { nowMs: 0 });
  };
  const rangeRequest = (request: Partial<etcdserverpb.RangeRequest> = {}) => ({
    ...etcdserverpb.createRangeRequest(),
    ...ALL_KEYS,
    ...request,
  });
  return {
    jobs,
    backend,
    store,
    reads,
    budget,
    time,
    log,
    put: (key, value) => apply({ put: { key: Buffer.from(key), value: Buffer.from(value) } }),
    compact: (revision) => {
      apply({ compaction: { revision } });
      for (let i = 0; i < 10; i++) store.runCompactionSlice();
      backend.commit();
    },
    read: (call, request, checkAgain = () => {}) =>
      new Promise((ended) => {
        reads.serve(rangeRequest(request), { call, header: () => HEADER, checkAgain, ended });
      }),
    expected: (request) => Buffer.concat([HEADER, store.range(rangeRequest(request)).body]),
  };
}

export function flush({ backend }: ReadFixture): Promise<void> {
  return new Promise((resolve, reject) =>
    backend.flush((error) => (error === null ? resolve() : reject(error))),
  );
}

/** Writes and commits the keys, then overwrites the first 50 without committing. */
export async function fill(
  fixture: ReadFixture,
  keysCount: number,
  valueBytes: number,
): Promise<void> {
  for (let i = 0; i < keysCount; i++) fixture.put(`k${i}`, String(i).padEnd(valueBytes, "."));
  await flush(fixture);
  for (let i = 0; i < 50; i++) fixture.put(`k${i}`, `fresh ${i}`);
}

/** Replaces the store's contents, as a member does when it installs a snapshot. */
export async function replaceStore(
  { backend, jobs, reads, store }: ReadFixture,
  content: BuiltStore["content"],
): Promise<void> {
  reads.replacingStore();
  jobs.abortAll(new RequestError("Stopped"));
  await new Promise<void>((resolve, reject) => {
    backend.replace({ content } as BuiltStore, (error) => {
      if (error !== null) return reject(error);
      store.reload(backend);
      jobs.abortAll(new RequestError("Stopped"));
      reads.storeReplaced();
      resolve();
    });
  });
}

export function onMemory(limitBytes?: number): ReadFixture {
  return readFixture(new MemoryBackend(), { limitBytes });
}

export interface DiskReadFixture extends ReadFixture {
  readonly readers: ThreadReaders;
  readonly directory: string;
  /** Reads until a reader thread is ready and has fetched a batch. */
  startThread(): Promise<void>;
}

export function onDisk(
  context: TestContext,
  limitBytes?: number,
  quotaBackendBytes = 0,
): DiskReadFixture {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-reads-"));
  const backend = LmdbBackend.open({
    directory,
    timers: new FakeTime(),
    isSynced: false,
    onFailure: assert.ifError,
  });
  const time = new FakeTime();
  const readers = new ThreadReaders({ maxThreads: 1, clock: time, timers: referencedTimers });
  const tryFetch = context.mock.method(readers, "tryFetch");
  const fixture = readFixture(backend, { readers, limitBytes, quotaBackendBytes, time });
  // Reader threads do not keep the process alive. In a real member, the sockets keep it alive.
  const alive = setInterval(() => {}, 1000);
  context.after(async () => {
    clearInterval(alive);
    await fixture.reads.close();
    await backend.close();
    rmSync(directory, { recursive: true });
  });
  const startThread = async (): Promise<void> => {
    while (!tryFetch.mock.calls.some(({ result }) => result)) {
      assert.equal(await fixture.read(new Call()), null);
    }
  };
  return { ...fixture, readers, directory, startThread };
}
