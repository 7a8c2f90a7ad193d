/** Detects the deletion of a lock's key, for example by an operator. */

import { warnOnce } from "@kvorum/base/options";
import { pause } from "@kvorum/transport";
import { singleKeyRange } from "../keys.ts";
import { HOLDER_WATCH_DELAY_MS } from "../limits.ts";
import type { Store } from "../store.ts";
import { isTransient } from "../transient-errors.ts";
import { nextChange } from "./next-change.ts";

/**
 * Resolves with true once `key` no longer has the create revision `token`, or with false when
 * `signal` is aborted. Never rejects: a failed read is no evidence that the key is gone.
 */
export async function keyDeletion(
  store: Store<unknown>,
  { key, token }: { readonly key: Uint8Array; readonly token: number },
  signal: AbortSignal,
): Promise<boolean> {
  for (;;) {
    await pause(HOLDER_WATCH_DELAY_MS, signal, store.ports.timers);
    try {
      while (!signal.aborted) {
        const { entries, revision } = await store.list(singleKeyRange(key), {
          signal,
          keysOnly: true,
        });
        if (entries[0]?.createRevision !== token) return true;
        await nextChange(store.follow(key, revision, { signal, only: "delete" }));
      }
      return false;
    } catch (error) {
      if (signal.aborted || store.closing.aborted) return false;
      if (!isTransient(error)) warnOnce(`cannot watch the key of a lock: ${String(error)}`);
    }
  }
}
