/** Computes the writes that each kind of operation needs, from the current keys. */

import { storedValue } from "@kvorum/key-formats/consul";
import type { ImportedEntry } from "@kvorum/key-formats/import-file";
import { BULK_BYTES, BULK_KEYS } from "@kvorum/key-formats/limits";
import { statesBetween } from "@kvorum/key-formats/planner";
import { isQueueKey } from "@kvorum/key-formats/queue";
import { compareKeys } from "../../../text/bytes.ts";
import { formatCount } from "../../../text/format.ts";
import type { Cluster, StoredKey } from "./cluster.ts";
import { writesOf } from "./history.ts";
import type { Intent, Operation, Selection } from "./journal.ts";
import { type Draft, deletion, expiryOf, isNoOp, put, restoration, type Step } from "./steps.ts";

type IntentOf<Kind> = Intent & { readonly kind: Kind };

async function readSelection(cluster: Cluster, { source, isPrefix }: Selection) {
  if (isPrefix) return await cluster.range(source);
  return (await cluster.read([{ key: source }])).filter((entry) => entry !== undefined);
}

export async function draftDeletion(cluster: Cluster, intent: Selection): Promise<Draft> {
  const entries = await readSelection(cluster, intent);
  return { steps: entries.map((entry) => [deletion(entry.key, entry)]) };
}

/**
 * Each target key gets the lease of its source key.
 * @param revision - the revision before the operation.
 * @param isTarget - whether the operation has put the entry's key. One prefix may contain the other.
 */
export async function draftCopy(
  cluster: Cluster,
  intent: IntentOf<"rename" | "copy">,
  revision: number,
  isTarget: (entry: StoredKey) => boolean,
): Promise<Draft> {
  const targetOf = ({ key }: StoredKey) => intent.target + key.slice(intent.source.length);
  const found = (await readSelection(cluster, intent)).filter((entry) => !isTarget(entry));
  const targets = new Set(found.map(targetOf));
  if (found.some(({ key, modRevision }) => targets.has(key) && modRevision <= revision))
    throw new Error("The destination overlaps the source.");
  // If another client has since written a target, that is a conflict, and not a new source.
  const sources = found.filter(({ key }) => !targets.has(key));
  const existing = await cluster.read(sources.map((source) => ({ key: targetOf(source) })));
  const steps = sources.map((source, i) => {
    const copy = put(targetOf(source), existing[i], source);
    return intent.kind === "rename" ? [copy, deletion(source.key, source)] : [copy];
  });
  return { steps };
}

/** An existing key keeps its lease. */
export async function draftImport(
  cluster: Cluster,
  entries: readonly ImportedEntry[],
  overwrites: boolean,
): Promise<Draft> {
  const existing = await cluster.read(entries);
  const all = entries
    .map((entry, i) => {
      const { key } = entry;
      const current = existing[i];
      const value = storedValue(entry, current?.value);
      return put(key, current, { key, value, lease: current?.lease ?? null });
    })
    .filter((change) => !isNoOp(change));
  const steps = all.filter(({ before }) => overwrites || !before).map((change) => [change]);
  const skipped = formatCount(all.length - steps.length, "existing key");
  return {
    steps,
    notes: all.length > steps.length ? [`Skipping ${skipped} with a different value.`] : [],
  };
}

export async function draftRestoreKey(
  cluster: Cluster,
  { source: key, revision }: IntentOf<"restore">,
): Promise<Draft> {
  const past = await cluster.version(key, revision);
  if (past === undefined) throw new Error("This revision has been compacted.");
  const [current] = await cluster.read([{ key }]);
  const hasExpired = !current && past.lease !== null && !(await cluster.isLeaseAlive(past.lease));
  const change = restoration(hasExpired ? { ...past, lease: null } : past, current);
  if (isNoOp(change)) return { steps: [] };
  const notes: string[] = [];
  if (hasExpired) notes.push("Its lease has expired, so the restored key will be permanent.");
  if (change.lease !== null && change.lease !== past.lease)
    notes.push("The key keeps its current lease, and is deleted when that lease expires.");
  return { steps: [[change]], notes };
}

export async function draftRestorePrefix(
  cluster: Cluster,
  { source, revision }: IntentOf<"restore">,
): Promise<Draft> {
  const pasts = await cluster.range(source, revision);
  const currents = await cluster.range(source);
  const changes = [];
  let queued = 0;
  for await (const { key, past, current } of statesBetween(
    pasts.values(),
    currents.values(),
    compareKeys,
  )) {
    const change = past ? restoration(past, current) : deletion(key, current);
    if (isNoOp(change)) continue;
    // This would delete a queue's waiting job, or repeat a finished one.
    if (isQueueKey(key, current?.value, change.value)) queued++;
    else changes.push({ change, lease: past?.lease });
  }
  const hasExpired = await expiryOf(
    cluster,
    changes.map(({ lease }) => lease),
  );
  const note = `Skipping ${formatCount(queued, "key")} of queues. To restore deleted jobs, use Recently deleted.`;
  return {
    steps: changes
      .filter(({ lease }) => !hasExpired(lease))
      .map(({ change }) => [change])
      // After an interruption, a key that was moved then exists twice, instead of not at all.
      .sort(([a], [b]) => Number(a!.value === null) - Number(b!.value === null)),
    expired: changes.filter(({ lease }) => hasExpired(lease)).map(({ change }) => change.key),
    notes: queued > 0 ? [note] : [],
  };
}

/**
 * Never overwrites a key. A deletion can have any size, so the draft may cover only its first keys.
 * @param subject - the operation that has deleted the keys, if it is known.
 * @param isRestored - whether an earlier attempt has restored the key.
 */
export async function draftUndelete(
  cluster: Cluster,
  { prefix, deletedAt }: IntentOf<"undelete">,
  options: {
    subject: Operation | undefined;
    restoresExpired: boolean;
    isRestored(key: string): boolean;
  },
): Promise<Draft> {
  const steps: Step[] = [];
  const expired: string[] = [];
  let bytes = 0;
  for (let cursor: string | null | undefined; cursor !== null;) {
    if (steps.length >= BULK_KEYS || bytes >= BULK_BYTES) {
      const note = `These are the first ${formatCount(steps.length, "key")}. Continue afterwards for the others.`;
      return { steps, expired, isPartial: true, notes: [note] };
    }
    const page = await cluster.deleted(prefix, deletedAt, cursor);
    const hasExpired = await expiryOf(
      cluster,
      page.items.map(({ lease }) => lease),
    );
    for (const entry of page.items) {
      const lease = hasExpired(entry.lease) ? null : entry.lease;
      if (lease !== entry.lease && !options.restoresExpired) expired.push(entry.key);
      else {
        steps.push([put(entry.key, undefined, { ...entry, lease })]);
        bytes += entry.value.length;
      }
    }
    cursor = page.cursor;
  }
  const { subject } = options;
  if (subject === undefined || subject.keys > BULK_KEYS) return { steps, expired };
  const listed = new Set([...expired, ...steps.map(([first]) => first!.key)]);
  const kept = (await Array.fromAsync(writesOf(cluster, subject, false), ({ key }) => key))
    .filter((key) => !listed.has(key) && !options.isRestored(key))
    .reverse();
  return { steps, expired, kept };
}
