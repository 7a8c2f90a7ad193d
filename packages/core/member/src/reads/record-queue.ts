/**
 * Fetches the records of a large read in response order, on a reader thread or on the main thread,
 * and queues them as chunks. Queued chunks are only a cache: they can be dropped and fetched again.
 *
 * A gRPC message starts with its length, so all records are measured before the first record is
 * sent. Chunks that are fetched during measuring are kept as long as there is memory for them.
 */

import type { Backend } from "@kvorum/storage";
import type { PinnedRange, RecordPosition } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Chunk, FetchResult, RecordReaders } from "../common/record-readers.ts";
import {
  BATCH_CHUNKS,
  BATCH_RECORDS,
  BUFFERED_RESPONSE_BYTES,
  THREAD_MIN_RECORDS,
  WINDOW_CHUNKS,
} from "./limits.ts";
import type { ReadTicket } from "./read-budget.ts";

export interface RecordQueueOptions {
  readonly backend: Backend;
  readonly readers: RecordReaders | null;
  readonly logger: Logger;
  /** The ranges to read. They may still grow while the keys are being selected. */
  readonly ranges: readonly PinnedRange[];
  /**
   * The ticket's initial memory covers one chunk. The queue reserves and releases any additional
   * memory.
   */
  readonly ticket: ReadTicket;
  readonly chunkBytes: number;
  /** Called after a reader thread has responded. */
  readonly fetched: () => void;
}

export interface QueuedChunk extends Chunk {
  readonly start: RecordPosition;
}

/**
 * Number of rows in the first batch of a range, which is fetched before the record size is known.
 */
const FIRST_BATCH_RECORDS = 1024;

export class RecordQueue {
  readonly #options: RecordQueueOptions;
  #chunks: QueuedChunk[] = [];
  /** The chunk that the client is receiving. */
  #sending: Chunk | null = null;
  /** The next record to queue, and the next record to measure. */
  #next: RecordPosition = { range: 0, row: 0 };
  #unmeasured: RecordPosition = this.#next;
  /** The memory that all chunks use, and how much of it was reserved through the ticket. */
  #heldBytes = 0;
  #takenBytes = 0;
  #isFetching = false;
  /** Whether the next fetch, or every fetch, must run on the main thread. */
  #localFetches: "none" | "next" | "all" = "none";
  /** The number of consecutive fetches on the main thread that waited for the disk. */
  #slowFetches = 0;
  #isClosed = false;

  constructor(options: RecordQueueOptions) {
    this.#options = options;
  }

  /** Whether the `length` of every range is final. All keys must have been selected. */
  get isMeasured(): boolean {
    return this.#skipFinished(this.#unmeasured) === null;
  }

  /** The first record that `take` has not returned. */
  get unsent(): RecordPosition {
    return this.#chunks[0]?.start ?? this.#next;
  }

  /**
   * Measures more records, and queues them if there is memory. Returns true if the caller may call
   * this method again immediately.
   * @param isSelecting - true if the main thread is still selecting keys, in which case only a
   *   reader thread may fetch.
   * @throws CorruptionError
   */
  measure(isSelecting: boolean): boolean {
    const start = this.#isFetching ? null : this.#skipFinished(this.#unmeasured);
    if (start === null) return false;
    const range = this.#options.ranges[start.range]!;
    if (isSelecting && range.finalRows - start.row < FIRST_BATCH_RECORDS) return false;
    const mayQueue = this.#next === this.#unmeasured && this.#heldBytes < BUFFERED_RESPONSE_BYTES;
    const maxChunks = mayQueue && this.#tryReserve(BATCH_CHUNKS) ? BATCH_CHUNKS : 0;
    return this.#fetch(start, maxChunks, !isSelecting, ({ rows, length, chunks }) => {
      range.length += length;
      this.#unmeasured = { range: start.range, row: start.row + rows };
      if (maxChunks === 0) return;
      this.#enqueue(start, chunks);
      this.#next = this.#unmeasured;
    });
  }

  /**
   * Queues more records for sending. Returns true if the caller may call this method again
   * immediately.
   * @throws CorruptionError
   */
  prefetch(): boolean {
    const start = this.#isFetching ? null : this.#skipFinished(this.#next);
    if (start === null) return false;
    let maxChunks = WINDOW_CHUNKS - Math.ceil(this.#heldBytes / this.#options.chunkBytes);
    if (maxChunks < WINDOW_CHUNKS / 2 || !this.#tryReserve(maxChunks)) {
      if (this.#heldBytes > 0) return false;
      maxChunks = 1;
    }
    return this.#fetch(start, maxChunks, true, ({ chunks }) => this.#enqueue(start, chunks));
  }

  /** Returns the next chunk, if one is queued. It stays valid until `sent` is called. */
  take(): QueuedChunk | null {
    const chunk = this.#chunks.shift() ?? null;
    this.#sending = chunk;
    return chunk;
  }

  /** Releases the chunk that `take` returned, once the gRPC call no longer needs it. */
  sent(): void {
    if (this.#sending === null) return;
    this.#free(this.#sending);
    this.#sending = null;
    this.#settle();
  }

  /** Drops the queued chunks, unless a fetch is in flight. */
  trim(): void {
    if (this.#isFetching) return;
    this.#next = this.unsent;
    for (const chunk of this.#chunks.splice(0)) this.#free(chunk);
    this.#settle();
  }

  close(): void {
    this.#isClosed = true;
    this.#isFetching = false;
    this.sent();
    this.trim();
  }

  /** Moves past ranges that have no more rows. Returns null after the last range. */
  #skipFinished(position: RecordPosition): RecordPosition | null {
    const { ranges } = this.#options;
    let { range, row } = position;
    for (; range < ranges.length; range++, row = 0) {
      if (ranges[range]!.trailer === null || row < ranges[range]!.finalRows) return { range, row };
    }
    return null;
  }

  /** Returns true if the fetch ran on the main thread and has finished. */
  #fetch(
    start: RecordPosition,
    maxChunks: number,
    mayRunLocally: boolean,
    done: (result: FetchResult) => void,
  ): boolean {
    const range = this.#options.ranges[start.range]!;
    const suitsThread = range.canBatch && range.finalRows >= THREAD_MIN_RECORDS;
    if (suitsThread && this.#tryThread(range, start, maxChunks, done)) return false;
    if (mayRunLocally) {
      if (this.#localFetches === "next") this.#localFetches = "none";
      const chunk = range.read(start.row);
      this.#slowFetches = range.wasSlow ? this.#slowFetches + 1 : 0;
      if (suitsThread) this.#options.readers?.countLocalRead(chunk.bytes.length);
      done({ rows: chunk.rows, length: chunk.bytes.length, chunks: [chunk] });
    }
    this.#settle();
    return mayRunLocally;
  }

  #tryThread(
    range: PinnedRange,
    start: RecordPosition,
    maxChunks: number,
    done: (result: FetchResult) => void,
  ): boolean {
    const { backend, chunkBytes, readers } = this.#options;
    if (readers === null || this.#localFetches !== "none") return false;
    const measuredRows = start.range === this.#unmeasured.range ? this.#unmeasured.row : 0;
    const recordBytes = range.length / (measuredRows || range.finalRows);
    // Request 25% more rows than are expected to fit, so that the last chunk is usually full.
    const fittingRows = Math.ceil((1.25 * (maxChunks || BATCH_CHUNKS) * chunkBytes) / recordBytes);
    const maxRows = range.length === 0 ? FIRST_BATCH_RECORDS : Math.min(fittingRows, BATCH_RECORDS);
    const request = {
      rangeRecords: range.trailer === null ? range.expectedRows : range.finalRows,
      // A single slow fetch may have been preempted.
      isCold: this.#slowFetches > 1,
      maxChunks,
      chunkBytes,
      makeBatch: () => range.batch(start.row, maxRows, backend.firstPendingRevision),
    };
    this.#isFetching = readers.tryFetch(backend, request, (result) => this.#received(result, done));
    return this.#isFetching;
  }

  #received(result: FetchResult, done: (result: FetchResult) => void): void {
    if (this.#isClosed) {
      for (const chunk of result.chunks) chunk.recycle?.();
      return;
    }
    this.#isFetching = false;
    // If the thread could not read a record, read it through the backend, which determines whether
    // the record is corrupt.
    if (result.rows === 0) this.#localFetches = "next";
    if (result.error !== undefined) {
      this.#localFetches = "all";
      const { error } = result;
      this.#options.logger.warn("reader thread failed; reading on the main thread", { error });
    }
    done(result);
    this.#settle();
    this.#options.fetched();
  }

  #enqueue(start: RecordPosition, chunks: readonly Chunk[]): void {
    this.#next = start;
    for (const chunk of chunks) {
      this.#chunks.push({ ...chunk, start: this.#next });
      this.#next = { range: start.range, row: this.#next.row + chunk.rows };
      this.#heldBytes += this.#sizeOf(chunk);
    }
  }

  #free(chunk: Chunk): void {
    this.#heldBytes -= this.#sizeOf(chunk);
    chunk.recycle?.();
  }

  #sizeOf({ bytes, recycle }: Chunk): number {
    return recycle === undefined ? bytes.length : this.#options.chunkBytes;
  }

  /**
   * Reserves memory for `count` more chunks. The reservation lasts until the first `#settle` after
   * the fetch.
   */
  #tryReserve(count: number): boolean {
    const { chunkBytes, ticket } = this.#options;
    const bytes = this.#heldBytes + (count - 1) * chunkBytes - this.#takenBytes;
    if (!ticket.tryTake(bytes)) return false;
    this.#takenBytes += bytes;
    return true;
  }

  /** Adjusts the ticket's reservation to match the memory that the chunks use. */
  #settle(): void {
    if (this.#isFetching) return;
    const { chunkBytes, ticket } = this.#options;
    const excess = this.#takenBytes - Math.max(0, this.#heldBytes - chunkBytes);
    this.#takenBytes -= excess;
    if (excess < 0) ticket.take(-excess);
    else if (excess > 0) ticket.give(excess);
  }
}
