/**
 * Interfaces for time and randomness. Pure packages get time and randomness only through these
 * interfaces, so a whole cluster can be simulated in one thread from one seed.
 */

/**
 * A monotonic clock and a wall clock. Never mix them: always measure elapsed time with the
 * monotonic clock.
 */
export interface Clock {
  /** Fractional milliseconds since an arbitrary origin. Never decreases. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch; may jump. */
  wallMs(): number;
}

export interface TimerHandle {
  cancel(): void;
}

export interface Timers {
  /**
   * Calls `callback` once, after at least `delayMs`. The delay has no upper limit. The callback
   * must not throw.
   */
  after(delayMs: number, callback: () => void): TimerHandle;
  /** Calls `callback` once, after pending I/O has been handled. */
  soon(callback: () => void): TimerHandle;
}

export interface Random {
  /** A uniform integer in [0, bound); `bound` is an integer in [1, 2^32]. */
  below(bound: number): number;
}
