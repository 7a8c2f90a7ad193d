/** Validates values in a few workers, round-robin between callers. */

import { Worker } from "node:worker_threads";
import type { TimerHandle, Timers } from "@kvorum/base";
import {
  MAX_WORKERS,
  WORKER_DEADLINE_MS,
  WORKER_HEAP_MB,
  WORKER_IDLE_MS,
  WORKER_STACK_MB,
} from "../limits.ts";
import { violationOf } from "../rule.ts";
import type { Check } from "./rule-set.ts";

/** Next to a bundle, the thread is a bundle too. */
const THREAD_FILE = `./schema-thread${/\.\w+$/.exec(import.meta.url)![0]}`;

export interface Requester {
  readonly name: string;
  readonly isOpen: () => boolean;
}

/** How often the running jobs are charged for their time. */
const TICK_MS = 500;

interface Job extends PromiseWithResolvers<string | null> {
  readonly check: Check;
  readonly requester: Requester;
  spentMs: number;
}

export class ValidatorPool {
  readonly #timers: Timers;
  /** In the order in which the callers are served. */
  readonly #queues = new Map<string, Job[]>();
  readonly #running = new Map<Worker, Job>();
  readonly #idle = new Set<Worker>();
  #tick: TimerHandle | null = null;
  #idleTimeout: TimerHandle | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves with the violation, or with null. Rejects if the worker fails or the requester leaves. */
  async validate(check: Check, requester: Requester): Promise<string | null> {
    const job = { check, requester, spentMs: 0, ...Promise.withResolvers<string | null>() };
    this.#queues.getOrInsert(requester.name, []).push(job);
    this.#dispatch();
    const reason = await job.promise;
    return reason === null ? null : violationOf(check.rule, check.key, reason);
  }

  close(): void {
    const jobs = [...this.#running.values(), ...this.#queues.values()].flat();
    for (const worker of [...this.#running.keys(), ...this.#idle]) void worker.terminate();
    for (const collection of [this.#queues, this.#running, this.#idle]) collection.clear();
    this.#tick?.cancel();
    this.#tick = null;
    this.#idleTimeout?.cancel();
    for (const job of jobs) job.reject(new Error("the member is stopping"));
  }

  #dispatch(): void {
    while (this.#running.size < MAX_WORKERS) {
      const job = this.#takeJob();
      if (job === null) break;
      const [worker = this.#spawn()] = this.#idle;
      this.#idle.delete(worker);
      this.#running.set(worker, job);
      const { rule, document } = job.check;
      // A copy, because a view would be sent with its whole buffer.
      const copy = new Uint8Array(document);
      worker.postMessage({ record: rule.record, document: copy }, [copy.buffer]);
    }
    this.#idleTimeout?.cancel();
    if (this.#running.size > 0) this.#tick ??= this.#timers.after(TICK_MS, () => this.#charge());
    else this.#idleTimeout = this.#timers.after(WORKER_IDLE_MS, () => this.close());
  }

  #takeJob(): Job | null {
    for (const [name, queue] of this.#queues) {
      const own = [...this.#running.values()].filter(({ requester }) => requester.name === name);
      if (own.length === MAX_WORKERS - 1) continue;
      const job = queue.shift()!;
      this.#queues.delete(name);
      if (queue.length > 0) this.#queues.set(name, queue);
      if (job.requester.isOpen()) return job;
      job.reject(new Error("the request was canceled"));
    }
    return null;
  }

  /** The running jobs share the elapsed time, because the workers may share one core. */
  #charge(): void {
    this.#tick = null;
    const shareMs = TICK_MS / this.#running.size;
    for (const [worker, job] of [...this.#running]) {
      job.spentMs += shareMs;
      if (job.spentMs < WORKER_DEADLINE_MS) continue;
      void worker.terminate();
      this.#finish(worker, `its validation took more than ${WORKER_DEADLINE_MS / 1000} s`);
    }
    if (this.#running.size > 0) this.#dispatch();
  }

  #spawn(): Worker {
    const resourceLimits = { maxOldGenerationSizeMb: WORKER_HEAP_MB, stackSizeMb: WORKER_STACK_MB };
    const worker = new Worker(new URL(THREAD_FILE, import.meta.url), { resourceLimits });
    worker.on("message", (reason: string | null) => {
      if (this.#running.has(worker)) this.#idle.add(worker);
      this.#finish(worker, reason);
    });
    worker.on("error", (error: NodeJS.ErrnoException) => {
      this.#idle.delete(worker);
      const isTooLarge = error.code === "ERR_WORKER_OUT_OF_MEMORY";
      this.#finish(
        worker,
        isTooLarge ? `its validation needs more than ${WORKER_HEAP_MB} MB` : error,
      );
    });
    worker.unref();
    return worker;
  }

  /** Does nothing if the worker has been terminated. */
  #finish(worker: Worker, outcome: string | null | Error): void {
    const job = this.#running.get(worker);
    if (job === undefined) return;
    this.#running.delete(worker);
    if (outcome instanceof Error) job.reject(outcome);
    else job.resolve(outcome);
    this.#dispatch();
  }
}
