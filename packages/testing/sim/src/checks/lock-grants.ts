/** Checks that Lock and Campaign succeed only for a key that has become the oldest in its queue. */

import { bytesToLatin1 } from "@kvorum/base";
import { mvccpb } from "@kvorum/proto";
import type { CommittedLog } from "@kvorum/testkit";
import { type Grant, LOCK_NAME } from "../cluster/contender.ts";

/** The revision of a store's first write. */
const FIRST_REVISION = 2;

/** Returns the violations. Without the start of the log, the queue is unknown, and there are none. */
export function checkLockGrants(grants: readonly Grant[], log: CommittedLog): string[] {
  if (log.fromRevision > FIRST_REVISION) return [];
  const queue = new Set<string>();
  const ownedSince = new Map<string, number>();
  for (const { revision, events } of log.revisions) {
    for (const { type, kv } of events) {
      const key = bytesToLatin1(kv!.key);
      if (type === mvccpb.EventType.DELETE) queue.delete(key);
      else if (key.startsWith(`${LOCK_NAME}/`)) queue.add(key);
    }
    const [owner] = queue;
    if (owner !== undefined && !ownedSince.has(owner)) ownedSince.set(owner, revision);
  }
  return grants
    .filter(({ key, revision }) => (ownedSince.get(key) ?? Number.POSITIVE_INFINITY) > revision)
    .map(({ key, revision }) => `P8: ${key} was granted by revision ${revision}, before its turn`);
}
