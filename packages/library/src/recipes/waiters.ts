/**
 * A line of places, where how many may go on depends on who stands in front. Each place is a key under
 * `<name>/`, attached to a lease; its create revision is its number.
 */

import type { Entry } from "../entry.ts";
import { type Key, keyText } from "../keys.ts";
import type { Store } from "../store.ts";
import { type HoldOptions, LockHandle, withHoldingLease } from "./holding.ts";
import { nextChange } from "./next-change.ts";

/** Decides by those in front, the oldest first, whether a place may go on. */
export type MayProceed = (ahead: readonly Entry<string>[]) => boolean;

/** Takes a place of a kind, and waits until it may go on. */
export function enqueue(
  store: Store<string>,
  name: Key,
  kind: string,
  options: HoldOptions,
  mayProceed: MayProceed,
): Promise<LockHandle> {
  return withHoldingLease(store, options, async (held) => {
    const { lease, signal } = held;
    const line = store.namespace(name).namespace("/");
    // More than one place for each lease: the same process may hold two permits.
    const key = `${lease.id.toString(16)}-${crypto.randomUUID()}`;
    held.leave = (call) => line.delete(key, call);
    const { revision } = await line.put(key, kind, { lease, signal });
    await waitForPredecessors(line, { key, revision }, mayProceed, signal);
    const whole = store.keySpace.strip(line.keySpace.key(key));
    return new LockHandle({
      key: whole,
      token: revision,
      lease,
      release: (call) => held.end(call),
    });
  });
}

/** Places are named for their lease; any other key below the name is somebody else's. */
function isWaiter({ keyBytes, lease }: Entry<string>): boolean {
  return lease !== null && keyText(keyBytes)?.startsWith(`${lease.toString(16)}-`) === true;
}

async function waitForPredecessors(
  line: Store<string>,
  place: { readonly key: string; readonly revision: number },
  mayProceed: MayProceed,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const { entries: keys, revision } = await line.list(
      {},
      { maxCreateRevision: place.revision, sort: { by: "createRevision" }, signal },
    );
    const entries = keys.filter(isWaiter);
    if (entries.at(-1)?.key !== place.key) throw new Error("the place in the line is gone");
    if (mayProceed(entries.slice(0, -1))) return;
    await nextChange(line, { from: revision + 1, only: "delete", signal });
    signal.throwIfAborted();
  }
}
