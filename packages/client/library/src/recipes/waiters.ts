/**
 * A queue of waiters, of which several may proceed at the same time. Each waiter is a key under
 * `<name>/` that is attached to a lease. Waiters are ordered by create revision.
 */

import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import { type HoldOptions, LockHandle, withHoldingLease } from "./holding.ts";
import { type MayProceed, WaiterList } from "./waiter-list.ts";

/** Adds a waiter whose value is `kind`, and waits until it may proceed. */
export function enqueue(
  call: string,
  store: Store<string>,
  name: Key,
  kind: string,
  options: HoldOptions,
  mayProceed: MayProceed,
): Promise<LockHandle> {
  return withHoldingLease(call, store, options, async (held) => {
    const { lease, signal } = held;
    // The random suffix lets one lease hold several permits.
    const key = `${lease.id.toString(16)}-${crypto.randomUUID()}`;
    const waiters = await held.useKey(store.namespace(name).namespace("/"), key);
    held.leave = (cleanup) => waiters.delete(key, cleanup);
    const { results } = await waiters.transaction(
      { do: [{ put: key, value: kind, lease }, { get: key }] },
      { signal },
    );
    // If the put was retried, the first attempt may have created the key.
    const revision = results[1]!.createRevision;
    await WaiterList.wait(waiters, { key, revision, mayProceed }, signal);
    const whole = store.keySpace.anchor(waiters.keySpace.key(key));
    return new LockHandle({
      store,
      key: whole,
      token: revision,
      lease,
      release: (cleanup) => held.end(cleanup),
    });
  });
}
