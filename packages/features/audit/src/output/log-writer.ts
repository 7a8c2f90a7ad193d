/**
 * Numbers the records, buffers them and writes them in the background. Appending a record never
 * blocks.
 */

import { type Clock, EMPTY_BYTES, type TimerHandle, type Timers, utf8ToBytes } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { AuditEvent } from "../event.ts";
import { FLUSH_INTERVAL_MS, MAX_RESPONSE_HOLD_MS } from "../limits.ts";
import type { Destination } from "./destination.ts";
import { formatEvent } from "./format.ts";
import { RecordBuffer } from "./record-buffer.ts";

/** Delay before writing to a pipe that was full. */
const FULL_PIPE_RETRY_MS = 2;
/** Without a count, the number of lost records is unknown. */
const GAP = ',"api":"audit","method":"Gap"';
const NEWLINE = 0x0a;
const RECORD_END = utf8ToBytes("}\n");

export interface LogWriterOptions {
  readonly destination: Destination;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly memberName: string;
  /** Records that arrive while this many bytes are unwritten are dropped. */
  readonly maxBytes: number;
  /** Called with the error when writes start to fail, and with null when they succeed again. */
  readonly onFailure: (error: unknown) => void;
  readonly onDrop: () => void;
}

export class LogWriter {
  /** The bytes that have not been written yet. */
  pendingBytes = 0;
  /**
   * Whether the last write failed. The records of a failed write are kept, and the write is
   * retried.
   */
  isFailing = false;
  readonly #options: LogWriterOptions;
  readonly #member: Uint8Array;
  readonly #queue: Uint8Array[] = [];
  readonly #buffer = new RecordBuffer((records) => this.#queue.push(records));
  #startsLine = true;
  #sequence = 0;
  #droppedCount = 0;
  #stampMs = -1;
  #stamp = EMPTY_BYTES;
  #timer: TimerHandle | null = null;
  #flushing: Promise<void> | null = null;
  /** The result of `written` for the records that no flush includes yet. */
  #nextBatch: Promise<void> | null = null;
  #isStalled = false;
  #isClosed = false;

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#member = utf8ToBytes(`,"member":${JSON.stringify(options.memberName)}`);
  }

  /**
   * Appends a record. Returns false if the record is dropped.
   * @param record - an event, or JSON members that are each preceded by a comma.
   */
  append(record: AuditEvent | string): boolean {
    if (this.pendingBytes >= this.#options.maxBytes || this.#isClosed) {
      this.#sequence++;
      this.#droppedCount++;
      this.#options.onDrop();
      return false;
    }
    this.#reportGap();
    this.#encode(record);
    return true;
  }

  /** Writes the pending records. Resolves when they are written or a write fails; never rejects. */
  flush(): Promise<void> {
    this.#flushing ??= this.#drain().finally(() => {
      this.#flushing = null;
      this.#schedule();
    });
    return this.#flushing;
  }

  /**
   * Resolves when the records so far are written and synced, or that has failed or stalled. Returns
   * null while the destination is known to be failing or stalled.
   */
  written(): Promise<void> | null {
    if (this.isFailing || this.#isStalled) return null;
    this.#nextBatch ??= new Promise((resolve) => void this.#writeBatch(resolve));
    return this.#nextBatch;
  }

  /**
   * Makes a final attempt to write the pending records. Any records that are still pending
   * afterwards are lost.
   */
  async close(): Promise<void> {
    do await this.flush();
    while (this.pendingBytes > 0 && !this.isFailing);
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#options.destination.close();
  }

  async #writeBatch(release: () => void): Promise<void> {
    const timer = this.#options.timers.after(MAX_RESPONSE_HOLD_MS, () => {
      this.#isStalled = true;
      release();
    });
    // A flush that is in progress lacks the newest records.
    do await this.#flushing;
    while (this.#flushing !== null);
    this.#nextBatch = null;
    await this.flush();
    timer.cancel();
    this.#isStalled = false;
    release();
  }

  #reportGap(): void {
    if (this.#droppedCount === 0) return;
    this.#encode(`${GAP},"count":${this.#droppedCount}`);
    this.#droppedCount = 0;
  }

  #encode(record: AuditEvent | string): void {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    if (nowMs !== this.#stampMs) {
      this.#stampMs = nowMs;
      this.#stamp = utf8ToBytes(`{"ts":"${new Date(nowMs).toISOString()}","seq":`);
    }
    const buffer = this.#buffer;
    buffer.start();
    buffer.bytes(this.#stamp);
    buffer.number(++this.#sequence);
    buffer.bytes(this.#member);
    if (typeof record === "string") buffer.text(record);
    else formatEvent(record, buffer);
    buffer.bytes(RECORD_END);
    this.pendingBytes += buffer.finish();
    if (this.#timer === null) this.#schedule();
  }

  #schedule(): void {
    if (this.pendingBytes === 0 || this.#isClosed) return;
    this.#timer ??= this.#options.timers.after(FLUSH_INTERVAL_MS, () => {
      this.#timer = null;
      void this.flush();
    });
  }

  async #drain(): Promise<void> {
    const { destination, onFailure, timers } = this.#options;
    this.#buffer.flush();
    try {
      while (this.#queue.length > 0) {
        const bytes = this.#queue[0]!;
        const length = await destination.append(bytes, this.#startsLine);
        if (length === 0) {
          await pause(FULL_PIPE_RETRY_MS, undefined, timers);
          continue;
        }
        this.pendingBytes -= length;
        this.#startsLine = bytes[length - 1] === NEWLINE;
        if (length === bytes.length) this.#queue.shift();
        else this.#queue[0] = bytes.subarray(length);
      }
      await destination.sync().catch((error: unknown) => {
        // The written records may be lost. This pending record also schedules the next attempt.
        this.#encode(GAP);
        throw error;
      });
    } catch (error) {
      if (!this.isFailing) onFailure(error);
      this.isFailing = true;
      return;
    }
    if (this.isFailing) onFailure(null);
    this.isFailing = false;
    this.#reportGap();
  }
}
