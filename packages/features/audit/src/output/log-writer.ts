/**
 * Numbers the records, buffers them and writes them in the background. Appending a record never
 * blocks.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { FLUSH_INTERVAL_MS } from "../limits.ts";
import type { Destination } from "./destination.ts";

const CHUNK_BYTES = 256 * 1024;
/** Delay before writing to a pipe that was full. */
const FULL_PIPE_RETRY_MS = 2;
const NEWLINE = 0x0a;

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
  readonly #member: string;
  readonly #queue: Uint8Array[] = [];
  /** Records are encoded immediately, so that their strings never leave V8's young generation. */
  #chunk = Buffer.alloc(0);
  #queuedEnd = 0;
  #end = 0;
  #startsLine = true;
  #sequence = 0;
  #droppedCount = 0;
  #stampMs = -1;
  #stamp = "";
  #timer: TimerHandle | null = null;
  #flushing: Promise<void> | null = null;
  #isClosed = false;

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#member = JSON.stringify(options.memberName);
  }

  /**
   * Appends a record. Returns false if the record is dropped.
   * @param members - JSON members, each preceded by a comma.
   */
  append(members: string): boolean {
    if (this.pendingBytes >= this.#options.maxBytes || this.#isClosed) {
      this.#sequence++;
      this.#droppedCount++;
      this.#options.onDrop();
      return false;
    }
    this.#reportGap();
    this.#encode(members);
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

  #reportGap(): void {
    if (this.#droppedCount === 0) return;
    this.#encode(`,"api":"audit","method":"Gap","count":${this.#droppedCount}`);
    this.#droppedCount = 0;
  }

  #encode(members: string): void {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    if (nowMs !== this.#stampMs) {
      this.#stampMs = nowMs;
      this.#stamp = `{"ts":"${new Date(nowMs).toISOString()}","seq":`;
    }
    const line = `${this.#stamp}${++this.#sequence},"member":${this.#member}${members}}\n`;
    // A UTF-16 code unit takes at most three bytes.
    if (this.#end + 3 * line.length > this.#chunk.length) {
      this.#enqueue();
      this.#chunk = Buffer.allocUnsafeSlow(Math.max(CHUNK_BYTES, Buffer.byteLength(line)));
      this.#queuedEnd = this.#end = 0;
    }
    const length = this.#chunk.write(line, this.#end);
    this.#end += length;
    this.pendingBytes += length;
    if (this.#timer === null) this.#schedule();
  }

  #enqueue(): void {
    if (this.#end === this.#queuedEnd) return;
    this.#queue.push(this.#chunk.subarray(this.#queuedEnd, this.#end));
    this.#queuedEnd = this.#end;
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
    this.#enqueue();
    try {
      while (this.#queue.length > 0) {
        const bytes = this.#queue[0]!;
        const length = await destination.append(bytes, this.#startsLine);
        if (length === 0) {
          await new Promise<void>((resolve) => void timers.after(FULL_PIPE_RETRY_MS, resolve));
          continue;
        }
        this.pendingBytes -= length;
        this.#startsLine = bytes[length - 1] === NEWLINE;
        if (length === bytes.length) this.#queue.shift();
        else this.#queue[0] = bytes.subarray(length);
      }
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
