/**
 * Tracks long-lived streams, such as watches and keep-alives, which normally stay open until the
 * client closes them. On shutdown, the server closes these streams so that it only has to wait for
 * pending responses. The streams are closed with a status code that makes clients fail over to
 * another member.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { StreamCall } from "@kvorum/http2";
import { RequestError } from "@kvorum/proto";
import { failWith } from "../redirects/fail-with.ts";

/** How often closed streams are removed. */
export const SWEEP_INTERVAL_MS = 5000;
/** Minimum number of tracked streams at which adding a stream can trigger an early sweep. */
const MIN_SWEPT = 64;

interface TrackedStream {
  readonly call: StreamCall;
  readonly ended: () => void;
  readonly prepare: (() => void) | undefined;
}

export class LongLivedStreams {
  /** The obsolete tables of a `Map` would keep closed streams alive; see `SequenceMap`. */
  #open: TrackedStream[] = [];
  readonly #timers: Timers;
  #timer: TimerHandle | null = null;
  #sweepAt = MIN_SWEPT;
  #isStopped = false;
  #isClosed = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** The number of tracked streams, including closed ones that have not been swept yet. */
  get size(): number {
    return this.#open.length;
  }

  /**
   * Tracks a stream. If `stop` closes it, `prepare` is called first and may send last messages, and
   * `ended` is called afterwards.
   */
  add(call: StreamCall, ended: () => void, prepare?: () => void): void {
    if (this.#isStopped) {
      end({ call, ended, prepare });
      return;
    }
    if (this.#open.length >= this.#sweepAt) this.#sweep();
    this.#open.push({ call, ended, prepare });
    this.#arm();
  }

  /** Closes all tracked streams and any that are added later. */
  stop(): void {
    this.#isStopped = true;
    this.close();
    for (const stream of this.#open) if (stream.call.isOpen) end(stream);
    this.#open = [];
  }

  /** Stops the sweep timer and leaves the streams open. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#timers.after(SWEEP_INTERVAL_MS, () => {
      this.#timer = null;
      this.#sweep();
      if (this.#open.length > 0) this.#arm();
    });
  }

  /**
   * Removes closed streams. To amortize the cost, the next early sweep runs when the number of
   * tracked streams has doubled.
   */
  #sweep(): void {
    this.#open = this.#open.filter(({ call }) => call.isOpen);
    this.#sweepAt = Math.max(MIN_SWEPT, 2 * this.#open.length);
  }
}

function end({ call, ended, prepare }: TrackedStream): void {
  prepare?.();
  failWith(call, new RequestError("Stopped"));
  ended();
}
