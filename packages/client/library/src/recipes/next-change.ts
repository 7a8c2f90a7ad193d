/** Waits for a change. Used by recipes that read their keys again after every change. */

import type { Store } from "../store.ts";
import { type Change, CompactedError, type WatchOptions } from "../watch.ts";

/**
 * Resolves after a change that passes `isRelevant`, or when the signal is aborted. It also resolves if the history
 * was compacted, because the caller's next read shows the current state anyway.
 */
export async function nextChange<Value>(
  store: Store<Value>,
  options: WatchOptions & { readonly from: number },
  isRelevant: (change: Change<Value>) => boolean = () => true,
): Promise<void> {
  try {
    for await (const change of store.watch({}, options)) if (isRelevant(change)) return;
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
}
