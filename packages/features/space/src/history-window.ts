/**
 * Finds the revision that was current a fixed time ago. Revisions have no timestamps, so this class
 * records the current revision periodically.
 */

import { HISTORY_SAMPLES } from "./limits.ts";

export class HistoryWindow {
  readonly #windowMs: number;
  /** Oldest first. At most one sample is older than the window. */
  readonly #samples: { readonly atMs: number; readonly revision: number }[] = [];

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /**
   * Records the current revision. Returns the newest revision that is known to be at least one
   * window old, or 0 during the first window after startup. A lagging member records lower
   * revisions, which is safe because more history is then retained.
   */
  observe(nowMs: number, revision: number): number {
    const samples = this.#samples;
    const last = samples.at(-1);
    if (last === undefined || nowMs - last.atMs >= this.#windowMs / HISTORY_SAMPLES) {
      samples.push({ atMs: nowMs, revision });
    }
    const at = samples.findLastIndex(({ atMs }) => nowMs - atMs >= this.#windowMs);
    if (at < 0) return 0;
    samples.splice(0, at);
    return samples[0]!.revision;
  }
}
