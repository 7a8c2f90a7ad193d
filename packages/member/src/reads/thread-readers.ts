/**
 * Reads on threads of their own. The first one starts for a long read, or for many shorter ones; until
 * one is ready others do what is soon done, and all where the store has no file.
 */

import { availableParallelism, totalmem } from "node:os";
import { Worker } from "node:worker_threads";
import type { Clock, Timers } from "@kvorum/base";
import type { Backend, LentFile } from "@kvorum/storage";
import type { RecordForm } from "@kvorum/store";
import {
  READER_MESSAGES_PER_TURN,
  READER_THREADS,
  READS_BEFORE_THREAD_RECORDS,
  READS_BUDGET_BYTES,
  READS_BUDGET_SHARE,
  THREAD_FROM_BYTES_PER_SECOND,
} from "./limits.ts";
import type { FromReader, ToReader } from "./reader-messages.ts";
import type { Reading, ReadingEvents, RecordReaders } from "./record-readers.ts";
import { MemberChunks } from "./shared-chunks.ts";
import { SlicedReaders } from "./sliced-readers.ts";

/** The bundle has its threads' files beside it, under its own extension. */
const THREAD_FILE = import.meta.url.endsWith(".cjs") ? "./reader-thread.cjs" : "./reader-thread.js";
export const readerThreadUrl: URL = new URL(THREAD_FILE, import.meta.url);

/** Readers of a member on disk: threads, as many as there are processors to spare. */
export function threadReaders(ports: { clock: Clock; timers: Timers }): RecordReaders {
  return new ThreadReaders({
    clock: ports.clock,
    timers: ports.timers,
    fallback: new SlicedReaders(ports),
    maxThreads: Math.min(READER_THREADS, Math.max(1, availableParallelism() - 1)),
  });
}

export class ThreadReaders implements RecordReaders {
  readonly budgetBytes = Math.min(READS_BUDGET_BYTES, usableMemoryBytes() * READS_BUDGET_SHARE);
  readonly #fallback: RecordReaders;
  readonly #maxThreads: number;
  readonly #threads: ReaderThread[] = [];
  readonly #clock: Clock;
  readonly #timers: Timers;
  /** What the fallback has read in the second that began then. */
  #lateBytes = 0;
  #lateSinceMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  /** @param options.fallback - reads where no thread can, or not soon enough. */
  constructor(options: {
    fallback: RecordReaders;
    maxThreads: number;
    clock: Clock;
    timers: Timers;
  }) {
    this.#timers = options.timers;
    this.#clock = options.clock;
    this.#fallback = options.fallback;
    this.#maxThreads = options.maxThreads;
  }

  /** Those that are starting included. */
  get threadsCount(): number {
    return this.#threads.length;
  }

  open(backend: Backend, form: RecordForm, events: ReadingEvents): Reading {
    const file = this.#isClosed ? null : backend.lendFile();
    if (file === null) return this.#fallback.open(backend, form, events);
    // What is read sooner than a thread starts need not wait for it.
    const isLong = form.maxRecords > READS_BEFORE_THREAD_RECORDS;
    if (isLong || this.#threads.some(({ isReady }) => isReady)) {
      return this.#idlestThread().open(file, form, events);
    }
    file.release();
    const piece = (bytes: Uint8Array): void => {
      this.#countOwnWork(bytes.length);
      events.piece(bytes);
    };
    return this.#fallback.open(backend, form, { ...events, piece });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#fallback.close(), ...this.#threads.map((thread) => thread.stop())]);
  }

  /** One that is ready, if there is any; where all are busy, another one starts for later. */
  #idlestThread(): ReaderThread {
    const threads = this.#threads;
    const ready = threads.filter(({ isReady }) => isReady);
    const idlest = ready.sort((a, b) => a.readingsCount - b.readingsCount)[0];
    if (idlest !== undefined && idlest.readingsCount === 0) return idlest;
    const starting = threads.find(({ isReady }) => !isReady);
    if (starting !== undefined) return idlest ?? starting;
    if (threads.length >= this.#maxThreads) return idlest!;
    const thread = this.#startThread();
    return idlest ?? thread;
  }

  #startThread(): ReaderThread {
    const threads = this.#threads;
    const thread = new ReaderThread(this.#timers, () => threads.splice(threads.indexOf(thread), 1));
    threads.push(thread);
    return thread;
  }

  #countOwnWork(bytes: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lateSinceMs >= 1000) {
      this.#lateSinceMs = nowMs;
      this.#lateBytes = 0;
    }
    this.#lateBytes += bytes;
    if (this.#lateBytes < THREAD_FROM_BYTES_PER_SECOND || this.#threads.length > 0) return;
    this.#lateBytes = 0;
    this.#startThread();
  }
}

/** What the machine has, or less where the process is confined. */
function usableMemoryBytes(): number {
  const confinedTo = process.constrainedMemory();
  return confinedTo > 0 ? Math.min(confinedTo, totalmem()) : totalmem();
}

interface OpenReading {
  readonly events: ReadingEvents;
  readonly file: LentFile;
}

class ReaderThread {
  isReady = false;
  readonly #worker = new Worker(readerThreadUrl);
  readonly #readings = new Map<number, OpenReading>();
  readonly #chunks = new MemberChunks();
  readonly #exited: Promise<void>;
  /**
   * Taken once in a turn, a few at a time. Node hands over up to a thousand messages in one go,
   * those that come meanwhile too, and each piece that is sent makes the reader bring another.
   */
  readonly #inbox: FromReader[] = [];
  readonly #timers: Timers;
  #nextId = 1;

  constructor(timers: Timers, ended: () => void) {
    this.#timers = timers;
    const worker = this.#worker;
    let failure = new Error("a reader thread has ended");
    worker.on("message", (message: FromReader) => {
      if (this.#inbox.push(message) === 1) timers.soon(this.#takeInbox);
    });
    worker.on("error", (error) => {
      failure = error;
    });
    this.#exited = new Promise((resolve) => {
      worker.on("exit", () => {
        ended();
        for (const id of [...this.#readings.keys()]) this.#fail(id, failure);
        resolve();
      });
    });
    // The process may end without it; `stop` waits.
    worker.unref();
  }

  get readingsCount(): number {
    return this.#readings.size;
  }

  open(file: LentFile, form: RecordForm, events: ReadingEvents): Reading {
    const id = this.#nextId++;
    this.#readings.set(id, { events, file });
    this.#tell({ kind: "open", id, path: file.path, form });
    return {
      add: (list) => {
        const columns = [list.mains, list.subs, list.sortNumbers].filter(
          (column) => column !== null,
        );
        // Handed records may share their memory with others, so they are copied.
        this.#tell(
          { kind: "list", id, list },
          columns.map(({ buffer }) => buffer as ArrayBuffer),
        );
      },
      complete: () => this.#tell({ kind: "complete", id }),
      grant: (pieces, memory) => {
        this.#tell({ kind: "grant", id, pieces, chunks: this.#chunks.numbersOf(memory) });
      },
      measure: () => this.#tell({ kind: "measure", id }),
      close: (memory) => {
        if (memory.length > 0) this.#giveBack(id, memory);
        const reading = this.#readings.get(id);
        if (reading === undefined) return;
        this.#readings.delete(id);
        reading.file.release();
        this.#tell({ kind: "close", id });
      },
    };
  }

  async stop(): Promise<void> {
    this.#readings.clear();
    this.#worker.ref();
    this.#tell({ kind: "stop" });
    await this.#exited;
  }

  /** Chunks of a reading that is over. */
  #giveBack(id: number, pieces: readonly Uint8Array[]): void {
    this.#tell({ kind: "grant", id, pieces: 0, chunks: this.#chunks.numbersOf(pieces) });
  }

  #tell(message: ToReader, transferred: ArrayBuffer[] = []): void {
    this.#worker.postMessage(message, transferred);
  }

  readonly #takeInbox = (): void => {
    const messages = this.#inbox.splice(0, READER_MESSAGES_PER_TURN);
    if (this.#inbox.length > 0) this.#timers.soon(this.#takeInbox);
    for (const message of messages) this.#receive(message);
  };

  #receive(message: FromReader): void {
    if (message.kind === "ready") {
      this.isReady = true;
      return;
    }
    if (message.kind === "no-chunks") {
      this.#chunks.clear();
      return;
    }
    const piece = message.kind === "piece" ? this.#chunks.piece(message) : null;
    const reading = this.#readings.get(message.id);
    if (reading === undefined) {
      if (piece !== null) this.#giveBack(message.id, [piece]);
      return;
    }
    const { events, file } = reading;
    if (message.kind === "opened") {
      file.release();
      events.opened();
    } else if (piece !== null) events.piece(piece);
    else if (message.kind === "large-piece") events.piece(message.bytes);
    else if (message.kind === "measured") events.measured(message.totalBytes);
    else if (message.kind === "failed") this.#fail(message.id, new Error(message.reason));
  }

  #fail(id: number, error: Error): void {
    const reading = this.#readings.get(id);
    if (reading === undefined) return;
    this.#readings.delete(id);
    reading.file.release();
    reading.events.failed(error);
  }
}
