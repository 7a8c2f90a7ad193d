import { isProblem, linearize, ofKey, ofPrefix, Problem } from "@kvorum/feature-kit";
import { kv } from "@kvorum/transport";
import { httpError } from "../errors.ts";
import type { ConsulRequest } from "../http/route.ts";
import { MAX_KV_ATTEMPTS } from "../limits.ts";
import { KvAccess, preauthorized } from "./access.ts";
import type { KvEntry } from "./entry.ts";
import { type KvFailure, type KvOperation, KvPlan, PENDING, WRITE_VERBS } from "./plan.ts";
import { Snapshot } from "./snapshot.ts";

export interface KvOutcome {
  readonly results: readonly KvEntry[];
  /** If there are any, nothing was written. */
  readonly failures: readonly KvFailure[];
}

export const isWrite = ({ verb }: KvOperation): boolean => WRITE_VERBS.some((one) => one === verb);

/**
 * Runs the operations atomically. A plan from an outdated snapshot is harmless if it writes,
 * because its conditions then fail. Any other outcome needs a snapshot that is known to be current.
 * @throws Problem
 */
export async function transact(
  request: ConsulRequest,
  operations: readonly KvOperation[],
): Promise<KvOutcome> {
  const { calls, query } = request;
  const access = await KvAccess.of(calls);
  for (const operation of operations) authorize(access, operation);
  let isCurrent = query.isStale && !operations.some(isWrite);
  for (let attempt = 0; attempt < MAX_KV_ATTEMPTS; attempt++) {
    const plan = new KvPlan(new Snapshot(calls), access);
    try {
      await calls.host.runSliced(plan.evaluate(operations));
    } catch (error) {
      if (isProblem(error, "Compacted")) continue;
      throw error;
    }
    if (plan.writes.length === 0) {
      if (isCurrent) return plan;
      // Unlike `linearize`, a call is subject to the rate limits.
      const key = operations.find(isWrite)?.key;
      if (key?.length) await preauthorized(calls).call(kv.range, { key, countOnly: true });
      else await linearize(calls);
    } else {
      // The caller may not access the keys of sessions, and a condition needs read permission even
      // on a key that the caller only writes.
      const { compare, writes: success } = plan;
      const { succeeded, header } = await preauthorized(calls).call(kv.txn, { compare, success });
      if (succeeded)
        return { results: plan.results.map(atRevision(header!.revision)), failures: [] };
    }
    // The local store has applied the failed transaction, and so everything before it.
    isCurrent = true;
  }
  throw httpError(429, "The keys are being changed by too many concurrent requests");
}

/** The result of `get-tree` is filtered instead, as that of `?recurse` is. */
function authorize(access: KvAccess, operation: KvOperation): void {
  const { verb, key } = operation;
  const keys = verb === "delete-tree" ? ofPrefix(key) : ofKey(key);
  if (verb !== "get-tree" && !access.permits(isWrite(operation) ? "write" : "read", keys))
    throw new Problem("PermissionDenied");
}

function atRevision(revision: number) {
  const resolve = (index: number): number => (index === PENDING ? revision : index);
  return (entry: KvEntry): KvEntry => ({
    ...entry,
    createIndex: resolve(entry.createIndex),
    modifyIndex: resolve(entry.modifyIndex),
  });
}
