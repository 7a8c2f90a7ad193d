import type { TimerHandle, Timers } from "@kvorum/base";
import { JOBS_PER_ITERATION } from "./limits.ts";

/** Must not reject. */
type Job = () => Promise<void>;

/** Runs a limited number of jobs concurrently, taking them from their groups round-robin. */
export class FairQueue {
  readonly #timers: Timers;
  readonly #maxRunning: number;
  readonly #maxPerGroup: number;
  /** In round-robin order. */
  readonly #waiting = new Map<string, Set<Job>>();
  readonly #runningByGroup = new Map<string, number>();
  #runningCount = 0;
  #isScheduled = false;

  constructor(timers: Timers, maxRunning: number, maxPerGroup: number) {
    this.#timers = timers;
    this.#maxRunning = maxRunning;
    this.#maxPerGroup = maxPerGroup;
  }

  get waitingCount(): number {
    return [...this.#waiting.values()].reduce((sum, jobs) => sum + jobs.size, 0);
  }

  /**
   * Queues a job. Has no effect if the job is already waiting. Canceling a job that has started has
   * no effect.
   */
  add(group: string, job: Job): TimerHandle {
    const jobs = this.#waiting.get(group) ?? new Set<Job>();
    this.#waiting.set(group, jobs.add(job));
    this.#schedule();
    return { cancel: () => void jobs.delete(job) };
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.#timers.soon(() => this.#startSome());
  }

  #startSome(): void {
    this.#isScheduled = false;
    let started = 0;
    // Deleting and reinserting a group moves it to the end of the map, so this loop visits it again
    // after the other groups.
    for (const [group, jobs] of this.#waiting) {
      if (this.#runningCount === this.#maxRunning) return;
      if (this.#runningByGroup.get(group) === this.#maxPerGroup) continue;
      if (started++ === JOBS_PER_ITERATION) {
        this.#schedule();
        return;
      }
      this.#waiting.delete(group);
      const [job] = jobs;
      if (job === undefined) continue;
      jobs.delete(job);
      if (jobs.size > 0) this.#waiting.set(group, jobs);
      this.#count(group, 1);
      void job().finally(() => {
        this.#count(group, -1);
        this.#schedule();
      });
    }
  }

  #count(group: string, change: number): void {
    this.#runningCount += change;
    const count = (this.#runningByGroup.get(group) ?? 0) + change;
    if (count === 0) this.#runningByGroup.delete(group);
    else this.#runningByGroup.set(group, count);
  }
}
