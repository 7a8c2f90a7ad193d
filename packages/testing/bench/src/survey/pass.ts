/** One pass over a suite at one size: measures the CPU time, wall time and memory of each case. */

import { setTimeout as sleep } from "node:timers/promises";
import { LoadError } from "../load-run.ts";
import { processUsage, startPreciseCpuMeter } from "../process-usage.ts";
import type { Side } from "./side.ts";

export const CASE_TIMEOUT_MS = 120_000;
const SAMPLE_MS = 25;
const TICK_MS = 10;

export interface Job {
  /** The size of the input. */
  readonly size: number;
  /** How many units of work the case does. Defaults to `size`. */
  readonly units?: number;
  /** The peer has no such feature. */
  readonly isOursOnly?: boolean;
}

export interface Measurement {
  readonly units: number;
  readonly cpuMs: number;
  readonly wallMs: number;
  /** The peak anonymous memory of the measured process, or 0 if the case has none. */
  readonly memoryBytes: number;
}

type Work = () => Promise<unknown>;

export class Pass {
  readonly measurements = new Map<string, Measurement>();
  /** Differs between passes, so that each can have its own keys. */
  readonly label: string;
  readonly #side: Side;
  readonly #factor: number;
  readonly #scale: number;

  /** @param options.scale - applies to every count, while `factor` applies only to sizes. */
  constructor(side: Side, options: { label: string; factor: number; scale: number }) {
    this.#side = side;
    this.label = options.label;
    this.#factor = options.factor;
    this.#scale = options.scale;
  }

  /** A size that grows with the pass. */
  size(usual: number): number {
    return this.fixed(usual * this.#factor);
  }

  /** A count that is the same in every pass. */
  fixed(count: number): number {
    return Math.max(1, Math.round(count * this.#scale));
  }

  /** Runs work that is not measured. */
  async prepare<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = await work();
    await this.#settle();
    return result;
  }

  async time(name: string, { size, units = size, isOursOnly }: Job, work: Work): Promise<void> {
    const side = this.#side;
    if (isOursOnly === true && !side.isKvorum) return;
    const pid = side.measuredPid;
    const cpuMs = pid === null ? () => 0 : startCpuMeter(pid);
    let memoryBytes = 0;
    const sample = (): void => {
      if (pid !== null) memoryBytes = Math.max(memoryBytes, processUsage(pid)?.anonymousBytes ?? 0);
    };
    const { promise: expiry, reject } = Promise.withResolvers<never>();
    const timer = setTimeout(() => reject(new Error("timed out")), CASE_TIMEOUT_MS);
    const sampler = setInterval(sample, SAMPLE_MS);
    side.commandsCpuMs = 0;
    try {
      const startMs = performance.now();
      await Promise.race([work(), expiry]);
      const wallMs = performance.now() - startMs;
      await this.#settle();
      sample();
      this.measurements.set(name, {
        units,
        cpuMs: cpuMs() + side.commandsCpuMs,
        wallMs,
        memoryBytes,
      });
    } catch (cause) {
      throw new LoadError(`${name}, ${this.label}: ${String(cause)}`);
    } finally {
      clearTimeout(timer);
      clearInterval(sampler);
    }
  }

  /** Waits until the measured process has finished background work, such as a commit. */
  async #settle(): Promise<void> {
    const pid = this.#side.measuredPid;
    for (let round = 0; pid !== null && round < 20; round++) {
      const cpuMs = startCpuMeter(pid);
      await sleep(40);
      if (cpuMs() < 2) return;
    }
  }
}

/** The scheduler's counters are exact, but omit the threads that have exited. Clock ticks include them. */
function startCpuMeter(pid: number): () => number {
  const preciseMs = startPreciseCpuMeter([pid]);
  const ticksMs = (): number => processUsage(pid)?.cpuMs ?? 0;
  const startMs = ticksMs();
  return () => Math.max(preciseMs(), ticksMs() - startMs - 2 * TICK_MS);
}
