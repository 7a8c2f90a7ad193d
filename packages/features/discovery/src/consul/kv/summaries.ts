/** Summarizes key ranges. Further reads of the same ranges need no scan until the store changes. */

import { BoundedMap } from "@kvorum/base";
import type { Interval } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { MAX_CACHED_RESULTS } from "../limits.ts";
import { idOfIntervals, type KeySummary } from "./index-table.ts";

const MAX_ID_BYTES = 1 << 20;

interface Known {
  readonly version: string;
  readonly summary: KeySummary;
}

export class Summaries {
  readonly #host: ExtensionHost;
  readonly #known = new BoundedMap<string, Known>({
    maxCount: MAX_CACHED_RESULTS,
    maxBytes: MAX_ID_BYTES,
  });

  constructor(host: ExtensionHost) {
    this.#host = host;
  }

  scan(intervals: readonly Interval[], revision: number): Promise<KeySummary> {
    return this.#host.runSliced(summarize(this.#host, intervals, revision));
  }

  /** Like `scan`, but may return an earlier result. */
  async get(intervals: readonly Interval[], revision: number): Promise<KeySummary> {
    const id = idOfIntervals(intervals);
    const version = `${revision},${this.#host.replica.compactRevision}`;
    const known = this.#known.get(id);
    if (known?.version === version) return known.summary;
    const summary = await this.scan(intervals, revision);
    this.#known.set(id, { version, summary }, id.length);
    return summary;
  }
}

function* summarize(
  { replica }: ExtensionHost,
  intervals: readonly Interval[],
  revision: number,
): Generator<void, KeySummary> {
  let [newestChange, liveCount, liveRevision] = [1, 0, 0];
  for (const { start, end } of intervals) {
    for (let from: Uint8Array | null = start; from !== null; yield) {
      const step = replica.keys.newestChange({ start: from, end }, revision);
      newestChange = Math.max(newestChange, step.revision);
      liveCount += step.liveCount;
      liveRevision = Math.max(liveRevision, step.liveRevision);
      from = step.next;
    }
  }
  return { newestChange, liveCount, liveRevision };
}
