/** Computes the hashes for comparisons of histories one at a time, in a tenth of the CPU time. */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Store, StoredHash } from "@kvorum/store";
import type { SlicedJobs } from "../background/sliced-jobs.ts";

/** A hash runs without delays for this long, so that a small store delays no startup. */
const UNPACED_MS = 50;
/** Each later step is followed by a delay of this multiple of its duration. */
const DELAY_FACTOR = 9;

export interface PacedHashesOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly jobs: Pick<SlicedJobs, "run">;
  readonly store: Pick<Store, "hashKv">;
}

interface Request {
  readonly steps: Generator<void, StoredHash>;
  readonly resolve: (hash: StoredHash) => void;
  readonly reject: (error: unknown) => void;
  spentMs: number;
}

export class PacedHashes {
  readonly #options: PacedHashesOptions;
  /** The first request is in progress. */
  readonly #queue = new Set<Request>();
  #pendingStep: Pick<TimerHandle, "cancel"> | null = null;

  constructor(options: PacedHashesOptions) {
    this.#options = options;
  }

  /** Computes HashKV at `revision`, or at the current one if 0. Rejects with RequestError. */
  hash(revision: number, signal?: AbortSignal): Promise<StoredHash> {
    return new Promise((resolve, reject) => {
      const request = { steps: this.#options.store.hashKv(revision), resolve, reject, spentMs: 0 };
      signal?.addEventListener("abort", () => this.#fail(request, new RequestError("Canceled")), {
        once: true,
      });
      this.#queue.add(request);
      if (this.#queue.size === 1) this.#step(request);
    });
  }

  /** Fails all requests. Call it before and after the store is replaced, and at shutdown. */
  stop(): void {
    this.#pendingStep?.cancel();
    for (const { reject } of this.#queue) reject(new RequestError("Stopped"));
    this.#queue.clear();
  }

  #step(request: Request): void {
    const { clock, jobs, timers } = this.#options;
    // The job can finish before `run` returns, and has then scheduled its successor.
    let cancel = (): void => {};
    this.#pendingStep = { cancel: () => cancel() };
    cancel = jobs.run(
      runSteps(request, clock),
      ({ hash, delayMs }) => {
        if (hash === null) this.#pendingStep = timers.after(delayMs, () => this.#step(request));
        else {
          request.resolve(hash);
          this.#remove(request);
        }
      },
      (error) => this.#fail(request, error),
    );
  }

  #fail(request: Request, error: unknown): void {
    request.reject(error);
    this.#remove(request);
  }

  #remove(request: Request): void {
    const [current, next] = this.#queue;
    this.#queue.delete(request);
    if (request !== current) return;
    this.#pendingStep?.cancel();
    if (next !== undefined) this.#pendingStep = this.#options.timers.soon(() => this.#step(next));
  }
}

/** Runs the hash until it is complete, or has earned a delay that a timer can measure. */
function* runSteps(
  request: Request,
  clock: Clock,
): Generator<void, { hash: StoredHash | null; delayMs: number }> {
  let delayMs = 0;
  for (;;) {
    const startMs = clock.monotonicMs();
    const step = request.steps.next();
    if (step.done === true) return { hash: step.value, delayMs: 0 };
    const durationMs = clock.monotonicMs() - startMs;
    request.spentMs += durationMs;
    if (request.spentMs > UNPACED_MS) delayMs += DELAY_FACTOR * durationMs;
    if (delayMs >= 1) return { hash: null, delayMs };
    yield;
  }
}
