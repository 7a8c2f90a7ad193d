/** The time, randomness and trace of one simulated run. */

import { SeededRandom } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";

/** Inclusive bounds in milliseconds. */
export type Range = readonly [lowest: number, highest: number];

export class FaultWorld {
  /** The true time. Each host has a wall clock that may differ from it. */
  readonly time = new FakeTime();
  readonly random: SeededRandom;
  readonly trace: string[] = [];
  #failure: { readonly error: unknown } | null = null;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
  }

  /** The true Unix time. */
  get nowMs(): number {
    return this.time.wallMs();
  }

  between([lowest, highest]: Range): number {
    return lowest + this.random.below(highest - lowest + 1);
  }

  note(event: string): void {
    this.trace.push(`${(this.time.monotonicMs() / 1000).toFixed(3)} ${event}`);
  }

  /** Fails the run from a callback that must not throw. `run` rejects with the first such error. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Advances the time. Between two calls the world is frozen, so a test can inspect it. */
  async run(durationMs: number): Promise<void> {
    await this.time.advanceSettled(durationMs);
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** Advances the time until `work` settles. Rejects if that takes longer than `limitMs`. */
  async finish<Result>(work: Promise<Result>, limitMs = 600_000): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => {
      isSettled = true;
    });
    for (let elapsedMs = 0; !isSettled; elapsedMs += 100) {
      if (elapsedMs > limitMs) throw new Error(`the work did not finish within ${limitMs} ms`);
      await this.run(100);
    }
    return work;
  }

  /** Calls `action` at random intervals. Returns a function that stops the calls. */
  every(interval: Range, action: () => void): () => void {
    const tick = (): void => {
      timer = this.time.after(this.between(interval), tick);
      action();
    };
    let timer = this.time.after(this.between(interval), tick);
    return () => timer.cancel();
  }

  /**
   * Injects a fault repeatedly, never twice at the same time. `inject` returns a function that
   * heals the fault. Returns a function that heals the fault and stops injecting it.
   */
  recur(timing: { pause: Range; duration: Range }, inject: () => () => void): () => void {
    let heal: (() => void) | null = null;
    const toggle = (): void => {
      if (heal === null) heal = inject();
      else {
        heal();
        heal = null;
      }
      timer = this.time.after(this.between(heal ? timing.duration : timing.pause), toggle);
    };
    let timer = this.time.after(this.between(timing.pause), toggle);
    return () => {
      timer.cancel();
      heal?.();
      heal = null;
    };
  }
}
