/** An open-loop load: each request starts on schedule, even if earlier ones are pending. */

import { setTimeout as sleep } from "node:timers/promises";
import { LatencyHistogram } from "../../latency-histogram.ts";
import type { Figure } from "../scenario.ts";

export class Latencies {
  readonly histogram = new LatencyHistogram();
  failedCount = 0;

  /** Also records the latency of a failed request, because an overloaded server times out. */
  async time(request: () => Promise<unknown>): Promise<void> {
    const startMs = performance.now();
    await request().catch(() => this.failedCount++);
    this.histogram.record(1000 * (performance.now() - startMs));
  }

  figures(name: string, shares: readonly ("p50" | "p99" | "longest")[]): Figure[] {
    const figures = shares.map((share): Figure => {
      const us = this.histogram.percentileUs({ p50: 0.5, p99: 0.99, longest: 1 }[share]);
      return { name: `${name}, ${share}`, value: us / 1000, unit: "ms", better: "less" };
    });
    if (this.failedCount === 0) return figures;
    const value = this.failedCount;
    return [...figures, { name: `${name}, failed`, value, unit: "count", better: "less" }];
  }
}

/** Calls `send` at a fixed rate until `work` settles, and then waits for the pending calls. */
export async function sendDuring(
  work: Promise<unknown>,
  perSecond: number,
  send: (number: number) => Promise<void>,
): Promise<void> {
  const finished = new AbortController();
  const loop = async (): Promise<void> => {
    const calls: Promise<void>[] = [];
    const firstMs = performance.now();
    while (!finished.signal.aborted) {
      calls.push(send(calls.length));
      const waitMs = firstMs + (1000 * calls.length) / perSecond - performance.now();
      await sleep(Math.max(0, waitMs));
    }
    await Promise.all(calls);
  };
  await Promise.all([loop(), work.finally(() => finished.abort())]);
}
