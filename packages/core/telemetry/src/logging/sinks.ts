/**
 * Log sinks that write to a file descriptor (stderr, stdout or a file opened for appending) or
 * discard their input.
 *
 * Writes are synchronous, so that the line explaining a crash is written before the crash. If the
 * output would block (a full non-blocking pipe), lines are buffered up to a limit, then dropped and
 * counted. Lines are also dropped and counted if a write fails. Nothing here throws after
 * construction.
 */

import { closeSync, fchmodSync, openSync, writeSync } from "node:fs";
import type { TimerHandle, Timers } from "@kvorum/base";

export interface LogSink {
  /** Writes one or more complete lines. Never throws. */
  write(lines: string): void;
  /** Waits up to FLUSH_LIMIT_MS for buffered lines to be written. */
  flush(): void;
  /** Flushes and releases the output. */
  close(): void;
}

/** Maximum bytes buffered for a blocked output. Further lines are dropped and counted. */
const MAX_HELD_BYTES = 1024 * 1024;
const RETRY_MS = 10;
const FLUSH_LIMIT_MS = 1000;
const FLUSH_STEP_MS = 5;

/**
 * Writes bytes starting at `offset` and returns the number written. The write may be partial.
 * Throws the system error on failure.
 */
export type WriteBytes = (descriptor: number, bytes: Uint8Array, offset: number) => number;

export interface DescriptorSinkOptions {
  readonly descriptor: number;
  readonly timers: Timers;
  /** Whether close() also closes the descriptor. */
  readonly owned: boolean;
  readonly writeBytes?: WriteBytes;
}

export class DescriptorSink implements LogSink {
  readonly #options: DescriptorSinkOptions;
  readonly #writeBytes: WriteBytes;
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #retry: TimerHandle | null = null;
  #droppedLines = 0;
  #closed = false;

  constructor(options: DescriptorSinkOptions) {
    this.#options = options;
    this.#writeBytes =
      options.writeBytes ?? ((descriptor, bytes, offset) => writeSync(descriptor, bytes, offset));
  }

  /** Number of lines dropped because of a write error or a full buffer. */
  get droppedLines(): number {
    return this.#droppedLines;
  }

  write(lines: string): void {
    if (this.#closed) return;
    const bytes = Buffer.from(lines, "utf8");
    if (this.#held.length > 0) this.#drain();
    const rest = this.#held.length > 0 ? bytes : this.#attempt(bytes);
    if (rest !== null) this.#hold(rest);
  }

  flush(): void {
    for (let waitedMs = 0; waitedMs < FLUSH_LIMIT_MS; waitedMs += FLUSH_STEP_MS) {
      this.#drain();
      if (this.#held.length === 0) return;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FLUSH_STEP_MS);
    }
  }

  close(): void {
    if (this.#closed) return;
    this.flush();
    this.#closed = true;
    this.#retry?.cancel();
    this.#retry = null;
    this.#held = [];
    if (!this.#options.owned) return;
    try {
      closeSync(this.#options.descriptor);
    } catch {
      // The lines have been written, so a close error can be ignored.
    }
  }

  #drain(): void {
    while (this.#held.length > 0) {
      const first = this.#held[0]!;
      this.#heldBytes -= first.length;
      const rest = this.#attempt(first);
      if (rest === null) {
        this.#held.shift();
      } else {
        this.#held[0] = rest;
        this.#heldBytes += rest.length;
        break;
      }
    }
    this.#schedule();
  }

  /** Writes `bytes`. Returns the unwritten remainder if the output would block, otherwise null. */
  #attempt(bytes: Uint8Array): Uint8Array | null {
    let offset = 0;
    try {
      while (offset < bytes.length) {
        offset += this.#writeBytes(this.#options.descriptor, bytes, offset);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EAGAIN") return bytes.subarray(offset);
      this.#droppedLines++;
    }
    return null;
  }

  #hold(bytes: Uint8Array): void {
    if (this.#heldBytes + bytes.length > MAX_HELD_BYTES) {
      this.#droppedLines++;
    } else {
      this.#held.push(bytes);
      this.#heldBytes += bytes.length;
    }
    this.#schedule();
  }

  #schedule(): void {
    if (this.#held.length === 0 || this.#retry !== null) return;
    this.#retry = this.#options.timers.after(RETRY_MS, () => {
      this.#retry = null;
      this.#drain();
    });
  }
}

/**
 * Opens a file for appending. The default mode is 0666 minus the umask.
 * @throws the system error.
 */
export function openLogFile(path: string, timers: Timers, mode?: number): DescriptorSink {
  return new DescriptorSink({ descriptor: openForAppend(path, mode), timers, owned: true });
}

/**
 * @param mode - mode of a newly created file, regardless of the umask. By default, the umask
 *   determines it.
 * @throws the system error
 */
export function openForAppend(path: string, mode?: number): number {
  if (mode === undefined) return openSync(path, "a", 0o666);
  try {
    const descriptor = openSync(path, "ax", mode);
    fchmodSync(descriptor, mode);
    return descriptor;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    return openSync(path, "a", mode);
  }
}

/** The sink for /dev/null, which discards everything. */
export const discardSink: LogSink = {
  write(): void {},
  flush(): void {},
  close(): void {},
};
