/** Waits for a change. Used by recipes that read their keys again after every change. */

import { type Change, needsReload, type Watch } from "../watch.ts";

/**
 * Resolves after a change that passes `isRelevant`, or when the watch's signal is aborted. It also resolves if
 * changes may have been missed, because the caller's next read shows the current state anyway.
 *
 * @param watch - a watch from `Store.follow()`.
 */
export async function nextChange<Value>(
  watch: Watch<Value>,
  isRelevant: (change: Change<Value>) => boolean = () => true,
): Promise<void> {
  try {
    for await (const change of watch) if (isRelevant(change)) return;
  } catch (error) {
    if (!needsReload(error)) throw error;
  }
}
