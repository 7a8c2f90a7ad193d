/** The console's rules for the writes of a plan: which lease and which Consul lock a key gets. */

import { keepingLock, splitHeader } from "@kvorum/key-formats/consul";
import { guardOf, hasValue, type Step as StepOf } from "@kvorum/key-formats/planner";
import type { Cluster, Content, StoredKey, Write } from "./cluster.ts";

export interface PlannedChange extends Write {
  /** The entry that the change replaces. */
  readonly before: StoredKey | undefined;
}

/** The first change of a step is the one that can discard a value. A move then deletes its source. */
export type Step = StepOf<PlannedChange>;

export const deletion = (key: string, before: StoredKey | undefined): PlannedChange => ({
  key,
  before,
  modRevision: guardOf(before),
  value: null,
  lease: null,
});

/** Writes the value and the lease of `source`, but keeps the Consul lock of the existing key. */
export function put(
  key: string,
  before: StoredKey | undefined,
  source: Content & { readonly key: string },
): PlannedChange {
  const value = keepingLock(key, before?.value, splitHeader(source.key, source.value));
  return { key, before, modRevision: guardOf(before), value, lease: source.lease };
}

export const isNoOp = ({ before, value, lease }: PlannedChange): boolean =>
  hasValue(before, value) && (before?.lease ?? null) === lease;

/**
 * An existing key keeps its lease. But a key that was permanent becomes permanent again, because a
 * later lease would delete the restored value.
 */
export function restoration(past: StoredKey, current: StoredKey | undefined): PlannedChange {
  const lease = current && past.lease !== null ? current.lease : past.lease;
  return put(past.key, current, { ...past, lease });
}

/** Returns a test for whether one of these leases has expired. */
export async function expiryOf(cluster: Cluster, leases: readonly (string | null | undefined)[]) {
  const expired = new Set<string | null | undefined>();
  for (const lease of new Set(leases)) {
    if (lease && !(await cluster.isLeaseAlive(lease))) expired.add(lease);
  }
  return (lease: string | null | undefined) => expired.has(lease);
}

/** The writes that an operation needs now, before the rules that all operations share. */
export interface Draft {
  readonly steps: readonly Step[];
  /** Steps that affect another client's write. They are applied only if the user chooses so. */
  readonly conflicts?: readonly Step[];
  /** Keys that another client has written, and that the operation cannot change. */
  readonly kept?: readonly string[];
  /** Keys that are skipped, because a lock or a registration would become permanent without its lease. */
  readonly expired?: readonly string[];
  /** Whether the steps are only the first part of a change that is too large for one plan. */
  readonly isPartial?: boolean;
  /** Warnings for the preview. */
  readonly notes?: readonly string[];
}
