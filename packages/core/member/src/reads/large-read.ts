/**
 * Serves one Range, read-only Txn or write response that is too large to run without yielding. The
 * read waits for memory, selects its keys, measures its records, and then sends them as fast as
 * the client accepts them. While it waits for the client it holds no backend transaction.
 */

import { CorruptionError, type Requester } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Backend } from "@kvorum/storage";
import type { PinnedRead, ReadRequest, Store } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { SlicedJobs } from "../background/sliced-jobs.ts";
import type { RecordReaders } from "../common/record-readers.ts";
import { MAX_TXN_BUDGETS, MAX_TXN_BYTES, MAX_TXN_BYTES_PER_KEY } from "./limits.ts";
import type { ReadBudget, ReadTicket } from "./read-budget.ts";
import { RecordQueue } from "./record-queue.ts";

export interface LargeReadParts {
  readonly store: Store;
  readonly backend: Backend;
  /** The reader threads. If null, all records are read on the main thread. */
  readonly readers: RecordReaders | null;
  readonly jobs: SlicedJobs;
  readonly logger: Logger;
  readonly budget: ReadBudget;
  /**
   * Whether a snapshot is about to replace the store. No read starts until the replacement is done.
   */
  isReplacingStore(): boolean;
}

/** The subset of the gRPC call interface that is needed to send one message in chunks. */
export interface ChunkedCall {
  readonly isOpen: boolean;
  readonly requester: Requester;
  /** Identifies the client. All reads of one client share a position in the queue for memory. */
  readonly peer: { readonly address: string };
  onCancel(callback: () => void): void;
  onDrain(callback: () => void): void;
  respondInParts(messageBytes: number): void;
  /** Returns false to apply backpressure. */
  respondPart(part: Uint8Array): boolean;
}

export interface LargeReadCaller {
  readonly call: ChunkedCall;
  /** Encodes the first field of the response. */
  header(revision: number): Uint8Array;
  /** Called before the first byte is sent. @throws RequestError if permission was revoked. */
  checkAgain(): void;
  /** Called once, with null on success. Not called if the client cancels. */
  ended(error: unknown): void;
}

export class LargeRead {
  /**
   * Elapsed times, which the owner of this read updates and uses to enforce the limits on slow
   * clients.
   */
  readonly elapsed = { sendingMs: 0, idleMs: 0, pinnedMs: 0 };
  /** The size of the backend when the read started to pin the store. Set by the owner. */
  pinnedAtBytes = 0;
  /** Whether the last attempt to retain records ran out of memory. */
  lacksMemory = false;
  readonly caller: LargeReadCaller;
  readonly #parts: LargeReadParts;
  readonly #request: ReadRequest;
  readonly #finished: () => void;
  #ticket: ReadTicket | null = null;
  #isAdmitted = false;
  /** A write's response, which is pinned from the start because it cannot move to a later revision. */
  readonly #written: PinnedRead | null;
  #read: PinnedRead | null = null;
  #queue: RecordQueue | null = null;
  // Time-sliced work in progress.
  #estimating: Generator<void, number> | null;
  #selecting: Generator<void, void> | null = null;
  #retaining: Generator<void, void> | null = null;
  /**
   * The unsent parts of the response, in reverse order. A number is a placeholder for that many
   * bytes of records.
   */
  #unsent: (Uint8Array | number)[] | null = null;
  #hasCapacity = true;
  #isRunning = false;
  #isFinished = false;

  constructor(
    parts: LargeReadParts,
    request: ReadRequest,
    caller: LargeReadCaller,
    finished: () => void,
  ) {
    this.#parts = parts;
    this.#request = request;
    this.caller = caller;
    this.#finished = finished;
    this.#written = "reads" in request ? parts.store.pinRead(request) : null;
    this.#estimating = parts.store.estimateRead(request);
    caller.call.onCancel(() => this.#finish(() => {}, true));
  }

  get isSending(): boolean {
    return this.#unsent !== null;
  }

  get isWaitingForClient(): boolean {
    return !this.#hasCapacity;
  }

  /**
   * Whether the read pins the store. This is the case if the read has selected its keys and is
   * either delaying a compaction or keeping a replaced store open.
   */
  get pinsStore(): boolean {
    return this.#selecting === null && this.#read?.pinsStore === true;
  }

  /** Runs the read until it has to wait for memory, a reader thread or the client. */
  readonly wake = (): void => {
    if (this.#isRunning || this.#isFinished) return;
    this.#isRunning = true;
    const { jobs } = this.#parts;
    jobs.run(
      this.#work(),
      () => {},
      (error) => {
        this.#isRunning = false;
        // Replacing the store aborts all jobs. The read can resume, because its state is kept
        // outside the job.
        const isAborted = error instanceof RequestError && error.code === "Stopped";
        if (isAborted && !jobs.isClosed) this.wake();
        else this.fail(error);
      },
    );
  };

  fail(error: unknown): void {
    this.#finish(() => this.caller.ended(error));
  }

  /** Drops the prefetched chunks. */
  trim(): void {
    this.#queue?.trim();
  }

  /**
   * Starts copying the read's remaining records into memory, so that the read can stop pinning the
   * store.
   */
  retain(): void {
    const reserve = (bytes: number): boolean => {
      this.lacksMemory = !this.#ticket!.tryTake(bytes);
      return !this.lacksMemory;
    };
    this.#retaining ??= this.#read!.retain(this.#queue!.unsent, reserve);
    this.wake();
  }

  /**
   * Called before the store is replaced. If the keys are already selected, the read continues on a
   * view of the old store. Otherwise it restarts, or fails if it is a write's response.
   */
  replacingStore(): void {
    this.#retaining = null;
    const isSelected = this.#read !== null && this.#selecting === null;
    if (this.#written !== null && !isSelected) this.fail(new RequestError("Timeout"));
    else if (this.#selecting !== null) this.#release();
    else this.#read?.detach(this.#parts.backend, (bytes) => this.#ticket!.take(bytes));
  }

  *#work(): Generator<void, void> {
    while (!this.#isFinished && this.#step()) yield;
    this.#isRunning = false;
  }

  /** Does one slice of work. Returns false if there is nothing to do before the next `wake`. */
  #step(): boolean {
    if (this.#estimating !== null) {
      const estimate = this.#estimating.next();
      if (estimate.done !== true) return true;
      this.#estimating = null;
      this.#enter(estimate.value);
    }
    if (this.#read === null) {
      if (!this.#isAdmitted || this.#parts.isReplacingStore()) return false;
      this.#pin();
    }
    const queue = this.#queue!;
    if (this.#selecting !== null) {
      if (this.#selecting.next().done === true) this.#selecting = null;
      else queue.measure(true);
      return true;
    }
    if (this.#retaining?.next().done === true) this.#retaining = null;
    if (this.#unsent === null) {
      if (!queue.isMeasured) return queue.measure(false) || this.#retaining !== null;
      this.#respond();
    }
    this.#send();
    if (this.#isFinished) return false;
    const isStalled = this.elapsed.idleMs > 0;
    return (!isStalled && queue.prefetch()) || this.#retaining !== null;
  }

  #enter(selectionBytes: number): void {
    const { budget, store } = this.#parts;
    const maxTxnBytes = Math.max(
      MAX_TXN_BYTES,
      MAX_TXN_BUDGETS * budget.limitBytes,
      MAX_TXN_BYTES_PER_KEY * store.indexedKeysCount,
    );
    if ("compare" in this.#request && selectionBytes > maxTxnBytes)
      throw new RequestError("TxnTooExpensive");
    const bytes = selectionBytes + store.readSizes.chunkBytes;
    const { call } = this.caller;
    const start = (): void => {
      this.#isAdmitted = true;
      this.wake();
    };
    this.#ticket = budget.enter(call.peer, bytes, start, {
      mayHaveLeft: () => call.requester.mayHaveLeft,
      reject: () => this.fail(new RequestError("TooManyRequests")),
    });
    if (this.#ticket === null) throw new RequestError("TooManyRequests");
  }

  #pin(): void {
    const { backend, logger, readers, store } = this.#parts;
    const read = this.#written ?? store.pinRead(this.#request);
    this.#read = read;
    this.#selecting = read.select();
    this.#queue = new RecordQueue({
      backend,
      readers,
      logger,
      ranges: read.ranges,
      ticket: this.#ticket!,
      chunkBytes: store.readSizes.chunkBytes,
      fetched: this.wake,
    });
  }

  #respond(): void {
    const { call, checkAgain, header } = this.caller;
    checkAgain();
    const parts = [header(this.#read!.revision), ...this.#read!.layOut()];
    this.#unsent = parts
      .filter(({ length }) => length > 0)
      .map((part) => (part instanceof Uint8Array ? part : part.length))
      .reverse();
    call.onDrain(() => {
      this.#hasCapacity = true;
      this.elapsed.idleMs = 0;
      this.wake();
    });
    this.#ticket!.hasRead();
    call.respondInParts(parts.reduce((sum, { length }) => sum + length, 0));
  }

  #send(): void {
    const { call } = this.caller;
    while (this.#hasCapacity && call.isOpen) {
      this.#queue!.sent();
      const part = this.#nextPart(this.#unsent!);
      if (part === null) return;
      this.#hasCapacity = call.respondPart(part);
    }
    if (!call.isOpen) this.#finish(() => this.caller.ended(null));
  }

  /** Returns null if the next records have not been fetched yet. */
  #nextPart(unsent: (Uint8Array | number)[]): Uint8Array | null {
    const next = unsent.at(-1)!;
    if (typeof next !== "number") return unsent.pop() as Uint8Array;
    const chunk = this.#queue!.take();
    if (chunk === null) return null;
    const remaining = next - chunk.bytes.length;
    const isLast =
      chunk.start.row + chunk.rows === this.#read!.ranges[chunk.start.range]!.finalRows;
    if (isLast ? remaining !== 0 : remaining <= 0) {
      throw new CorruptionError("records changed their length after they were measured", {
        file: "bucket key",
        offset: -1,
      });
    }
    if (isLast) unsent.pop();
    else unsent[unsent.length - 1] = remaining;
    return chunk.bytes;
  }

  /**
   * @param notify - runs before memory is released, because the gRPC call uses the last chunk until
   *   the call has finished.
   */
  #finish(notify: () => void, isCanceled = false): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    try {
      notify();
    } finally {
      this.#release();
      this.#ticket?.leave(isCanceled);
      this.#finished();
    }
  }

  #release(): void {
    (this.#read ?? this.#written)?.release();
    this.#queue?.close();
    this.#read = this.#queue = this.#selecting = this.#retaining = null;
  }
}
