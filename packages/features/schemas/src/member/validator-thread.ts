/** Validates values in a worker, one at a time and round-robin between callers. */

import { Worker } from "node:worker_threads";
import type { Timers } from "@kvorum/base";
import { WORKER_DEADLINE_MS, WORKER_HEAP_MB, WORKER_IDLE_MS } from "../limits.ts";
import { violationOf } from "../rule.ts";
import type { Check } from "./rule-set.ts";

/** Next to a bundle, the thread is a bundle too. */
const THREAD_FILE = `./schema-thread${/\.\w+$/.exec(import.meta.url)![0]}`;

export interface Requester {
  readonly name: string;
  readonly isOpen: () => boolean;
}

interface Job extends PromiseWithResolvers<string | null> {
  readonly check: Check;
  readonly requester: Requester;
}

export class ValidatorThread {
  readonly #timers: Timers;
  /** In the order in which the callers are served. */
  readonly #queues = new Map<string, Job[]>();
  #worker: Worker | null = null;
  #running: Job | null = null;
  /** The deadline of the running job, or else the idle timeout. */
  #timer: ReturnType<Timers["after"]> | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves with the violation, or with null. Rejects if the worker fails or the requester leaves. */
  async validate(check: Check, requester: Requester): Promise<string | null> {
    const job = { check, requester, ...Promise.withResolvers<string | null>() };
    this.#queues.getOrInsert(requester.name, []).push(job);
    if (this.#running === null) this.#startNext();
    const reason = await job.promise;
    return reason === null ? null : violationOf(check.rule, check.key, reason);
  }

  close(): void {
    const jobs = [this.#running ?? [], ...this.#queues.values()].flat();
    this.#queues.clear();
    this.#running = null;
    this.#timer?.cancel();
    this.#terminate();
    for (const job of jobs) job.reject(new Error("the member is stopping"));
  }

  #startNext(): void {
    this.#timer?.cancel();
    this.#running = this.#takeJob();
    if (this.#running === null) {
      this.#timer = this.#timers.after(WORKER_IDLE_MS, () => this.#terminate());
      return;
    }
    const { rule, document } = this.#running.check;
    // A copy, because a view would be sent with its whole buffer.
    const copy = new Uint8Array(document);
    (this.#worker ??= this.#spawn()).postMessage({ record: rule.record, document: copy }, [
      copy.buffer,
    ]);
    this.#timer = this.#timers.after(WORKER_DEADLINE_MS, () => {
      this.#terminate();
      this.#finish(`its validation took more than ${WORKER_DEADLINE_MS / 1000} s`);
    });
  }

  #takeJob(): Job | null {
    for (const [name, queue] of this.#queues) {
      const job = queue.shift()!;
      this.#queues.delete(name);
      if (queue.length > 0) this.#queues.set(name, queue);
      if (job.requester.isOpen()) return job;
      job.reject(new Error("the request was canceled"));
    }
    return null;
  }

  #spawn(): Worker {
    const resourceLimits = { maxOldGenerationSizeMb: WORKER_HEAP_MB };
    const worker = new Worker(new URL(THREAD_FILE, import.meta.url), { resourceLimits });
    worker.on("message", (reason: string | null) => {
      if (worker === this.#worker) this.#finish(reason);
    });
    worker.on("error", (error: NodeJS.ErrnoException) => {
      if (worker !== this.#worker) return;
      this.#worker = null;
      const isTooLarge = error.code === "ERR_WORKER_OUT_OF_MEMORY";
      this.#finish(isTooLarge ? `its validation needs more than ${WORKER_HEAP_MB} MB` : error);
    });
    worker.unref();
    return worker;
  }

  #finish(outcome: string | null | Error): void {
    if (outcome instanceof Error) this.#running?.reject(outcome);
    else this.#running?.resolve(outcome);
    this.#startNext();
  }

  #terminate(): void {
    void this.#worker?.terminate();
    this.#worker = null;
  }
}
