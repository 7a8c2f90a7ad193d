/**
 * The pool of reader threads. The first thread starts for a long or uncached range, or when shorter ranges add
 * up to a noticeable load on the main thread.
 */

import { availableParallelism, totalmem } from "node:os";
import { Worker } from "node:worker_threads";
import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { Backend, LentFile } from "@kvorum/storage";
import type { Chunk, FetchRequest, FetchResult, RecordReaders } from "../common/record-readers.ts";
import {
  READER_THREADS,
  READS_BEFORE_THREAD_RECORDS,
  READS_BUDGET_BYTES,
  READS_BUDGET_SHARE,
  THREAD_FROM_BYTES_PER_SECOND,
  THREAD_IDLE_MS,
} from "./limits.ts";
import type { FetchedMessage, FromReader, ToReader } from "./reader-messages.ts";

/** In a bundle, the thread's file is next to the bundle file and has the same extension. */
const THREAD_FILE = import.meta.url.endsWith(".cjs") ? "./reader-thread.cjs" : "./reader-thread.ts";
export const readerThreadUrl: URL = new URL(THREAD_FILE, import.meta.url);

/** Creates a reader pool with one thread for each spare CPU. */
export function threadReaders({ clock, timers }: { clock: Clock; timers: Timers }): RecordReaders {
  const maxThreads = Math.min(READER_THREADS, Math.max(1, availableParallelism() - 1));
  return new ThreadReaders({ clock, timers, maxThreads });
}

export class ThreadReaders implements RecordReaders {
  readonly budgetBytes = Math.min(READS_BUDGET_BYTES, usableMemoryBytes() * READS_BUDGET_SHARE);
  readonly #options: { maxThreads: number; clock: Clock; timers: Timers };
  readonly #threads: ReaderThread[] = [];
  /** Bytes read on the main thread in the second that started at `#localSinceMs`. */
  #localBytes = 0;
  #localSinceMs = Number.NEGATIVE_INFINITY;
  #isThreadWanted = false;
  #isClosed = false;

  constructor(options: { maxThreads: number; clock: Clock; timers: Timers }) {
    this.#options = options;
  }

  /** The number of reader threads, including threads that are still starting. */
  get threadsCount(): number {
    return this.#threads.length;
  }

  tryFetch(backend: Backend, request: FetchRequest, done: (result: FetchResult) => void): boolean {
    const isLong = request.isCold === true || request.rangeRecords > READS_BEFORE_THREAD_RECORDS;
    const isWorthIt = isLong || this.#threads.some(({ isReady }) => isReady);
    if (this.#isClosed || !(isWorthIt || this.#isThreadWanted)) return false;
    let thread: ReaderThread;
    try {
      this.#isThreadWanted = false;
      thread = this.#idlestThread();
    } catch (error) {
      // Creating a thread fails if the process has reached its thread limit.
      this.#options.timers.soon(() =>
        done({ rows: 0, length: 0, chunks: [], error: String(error) }),
      );
      return true;
    }
    return isWorthIt && thread.tryFetch(backend, request, done);
  }

  countLocalRead(bytes: number): void {
    if (this.#threads.length > 0) return;
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#localSinceMs >= 1000) {
      this.#localSinceMs = nowMs;
      this.#localBytes = 0;
    }
    this.#localBytes += bytes;
    if (this.#localBytes < THREAD_FROM_BYTES_PER_SECOND) return;
    this.#localBytes = 0;
    this.#isThreadWanted = true;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#threads.map((thread) => thread.stop()));
  }

  /**
   * Returns the least busy thread, preferring one that is ready. If all threads are busy, starts
   * another thread for later batches.
   */
  #idlestThread(): ReaderThread {
    const threads = this.#threads;
    const ready = threads.filter(({ isReady }) => isReady);
    const idlest = ready.sort((a, b) => a.pendingCount - b.pendingCount)[0];
    if (idlest?.pendingCount === 0) return idlest;
    const starting = threads.find(({ isReady }) => !isReady);
    if (starting !== undefined) return idlest ?? starting;
    if (threads.length >= this.#options.maxThreads) return idlest!;
    const thread = this.#startThread();
    return idlest ?? thread;
  }

  #startThread(): ReaderThread {
    const threads = this.#threads;
    const exited = (): unknown => threads.splice(threads.indexOf(thread), 1);
    const thread = new ReaderThread(this.#options.timers, exited);
    threads.push(thread);
    return thread;
  }
}

/** The memory of the host, or the limit of the process if that is lower. */
function usableMemoryBytes(): number {
  const limit = process.constrainedMemory();
  return limit > 0 ? Math.min(limit, totalmem()) : totalmem();
}

/** Shared buffers by number, and the numbers that are not in use. */
interface BufferPool {
  readonly buffers: Uint8Array[];
  readonly free: number[];
}

interface PendingFetch {
  readonly file: LentFile;
  readonly buffers: readonly number[];
  readonly done: (result: FetchResult) => void;
}

class ReaderThread {
  isReady = false;
  readonly #worker = new Worker(readerThreadUrl);
  readonly #timers: Timers;
  readonly #exited: Promise<void>;
  readonly #pending: PendingFetch[] = [];
  readonly #pool: BufferPool = { buffers: [], free: [] };
  #idle: TimerHandle | null = null;

  constructor(timers: Timers, exited: () => void) {
    this.#timers = timers;
    const worker = this.#worker;
    let error = "the reader thread exited";
    worker.on("message", (message: FromReader) => {
      if (message.kind === "ready") this.isReady = true;
      else this.#receive(message);
    });
    worker.on("error", (cause) => {
      error = String(cause);
    });
    this.#exited = new Promise((resolve) => {
      worker.on("exit", () => {
        exited();
        while (this.#pending.length > 0) {
          this.#receive({ kind: "fetched", rows: 0, length: 0, chunks: [], error });
        }
        this.#idle?.cancel();
        resolve();
      });
    });
    // The thread does not keep the process alive, except during `stop`.
    worker.unref();
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  tryFetch(backend: Backend, request: FetchRequest, done: (result: FetchResult) => void): boolean {
    const batch = request.makeBatch();
    const file = backend.lendFile();
    if (file === null) return false;
    const pool = this.#pool;
    const newBuffers: SharedArrayBuffer[] = [];
    const allocate = (): number => {
      const buffer = new SharedArrayBuffer(request.chunkBytes);
      newBuffers.push(buffer);
      return pool.buffers.push(new Uint8Array(buffer)) - 1;
    };
    const buffers = Array.from({ length: request.maxChunks }, () => pool.free.pop() ?? allocate());
    this.#idle?.cancel();
    this.#pending.push({ file, buffers, done });
    this.#post({ kind: "fetch", path: file.path, batch, buffers, newBuffers });
    return true;
  }

  async stop(): Promise<void> {
    this.#worker.ref();
    this.#post({ kind: "stop" });
    await this.#exited;
  }

  #receive(message: FetchedMessage): void {
    const { file, buffers, done } = this.#pending.shift()!;
    const pool = this.#pool;
    file.release();
    const chunks = message.chunks.map(({ rows, length, oversized }, i): Chunk => {
      const number = buffers[i]!;
      const recycle = (): unknown => pool.free.push(number);
      if (oversized === null)
        return { bytes: pool.buffers[number]!.subarray(0, length), rows, recycle };
      recycle();
      return { bytes: oversized, rows };
    });
    pool.free.push(...buffers.slice(chunks.length));
    if (this.#pending.length === 0) this.#idle = this.#timers.after(THREAD_IDLE_MS, this.#reset);
    // Node delivers up to 1000 messages without running anything else, including messages that
    // arrive during the delivery. Calling `done` synchronously would let a fast client and a fast
    // reader thread starve other work.
    this.#timers.soon(() => done({ ...message, chunks }));
  }

  /**
   * Makes the thread close the store's file, but keeps the buffers for reuse. Shared memory does
   * not trigger garbage collection, so the thread would never free a discarded pool.
   */
  readonly #reset = (): void => {
    this.#post({ kind: "reset" });
  };

  #post(message: ToReader): void {
    this.#worker.postMessage(message);
  }
}
