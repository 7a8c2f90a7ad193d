/**
 * Long work in short slices: a job is a generator that yields often; between slices the event
 * loop serves everybody else. Jobs take turns, so two long ones do not starve each other.
 *
 * A turn is as long as the others have had the loop before it, within bounds: a lone request waits
 * for next to nothing, and under load the jobs keep their share.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import { JOB_SLICE_MS, SHORT_JOB_SLICE_MS } from "../limits.ts";

interface Job {
  hasBegun: boolean;
  step(deadlineMs: number): boolean;
  abort(error: unknown): void;
}

export class SlicedJobs {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #held: ((durationMs: number) => void) | null;
  readonly #jobs: Job[] = [];
  #next: TimerHandle | null = null;
  readonly #sliceMs: number;
  /** What first slices have taken since the last turn of the jobs. */
  #spentMs = 0;
  #isClosed = false;

  /** @param ports - held: told how long each slice took; sliceMs: of one turn, 0 for one step. */
  constructor(ports: {
    clock: Clock;
    timers: Timers;
    held?: (durationMs: number) => void;
    sliceMs?: number;
  }) {
    this.#sliceMs = ports.sliceMs ?? JOB_SLICE_MS;
    this.#clock = ports.clock;
    this.#timers = ports.timers;
    this.#held = ports.held ?? null;
  }

  /**
   * Runs the first slice at once, unless other first slices have just taken the time of a turn: many
   * requests may arrive together. Exactly one of the two callbacks is called, once; neither after
   * the returned function, which ends the job because nobody waits for it any more.
   */
  run<Result>(
    generator: Generator<void, Result>,
    done: (result: Result) => void,
    failed: (error: unknown) => void,
  ): () => void {
    if (this.#isClosed) {
      failed(new RequestError("Stopped"));
      return () => {};
    }
    const job: Job = {
      hasBegun: false,
      step: (deadlineMs) => {
        try {
          for (;;) {
            const { done: isDone, value } = generator.next();
            if (isDone === true) {
              done(value);
              return true;
            }
            if (this.#clock.monotonicMs() >= deadlineMs) return false;
          }
        } catch (error) {
          failed(error);
          return true;
        }
      },
      abort: (error) => {
        generator.return(undefined as Result);
        failed(error);
      },
    };
    if (this.#spentMs > this.#sliceMs || !this.#runFirstSlice(job)) {
      this.#jobs.push(job);
      this.#arm();
    }
    return () => {
      const at = this.#jobs.indexOf(job);
      if (at < 0) return;
      this.#jobs.splice(at, 1);
      generator.return(undefined as Result);
    };
  }

  /** Ends every job with the error; later ones run as usual. */
  abortAll(error: RequestError): void {
    for (const job of this.#jobs.splice(0)) job.abort(error);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.cancel();
    for (const job of this.#jobs.splice(0)) job.abort(new RequestError("Stopped"));
  }

  #runFirstSlice(job: Job): boolean {
    const startMs = this.#clock.monotonicMs();
    const isDone = this.#runSlice(job, this.#sliceMs);
    this.#spentMs += this.#clock.monotonicMs() - startMs;
    return isDone;
  }

  #runSlice(job: Job, sliceMs: number): boolean {
    const startMs = this.#clock.monotonicMs();
    job.hasBegun = true;
    const isDone = job.step(startMs + sliceMs);
    this.#held?.(this.#clock.monotonicMs() - startMs);
    return isDone;
  }

  #arm(): void {
    if (this.#next !== null) return;
    const armedMs = this.#clock.monotonicMs();
    this.#next = this.#timers.soon(() => {
      this.#next = null;
      this.#spentMs = 0;
      const nowMs = this.#clock.monotonicMs();
      const endMs = nowMs + this.#sliceMs;
      const sliceMs = Math.min(this.#sliceMs, Math.max(SHORT_JOB_SLICE_MS, nowMs - armedMs));
      // Very many short ones may wait, which are over with their first slices: they share a turn.
      for (let isShort = true; isShort && this.#jobs.length > 0; ) {
        const job = this.#jobs.shift()!;
        isShort = !job.hasBegun;
        if (!this.#runSlice(job, isShort ? this.#sliceMs : sliceMs)) {
          this.#jobs.push(job);
          break;
        }
        if (this.#clock.monotonicMs() >= endMs) break;
      }
      if (this.#jobs.length > 0) this.#arm();
    });
  }
}
