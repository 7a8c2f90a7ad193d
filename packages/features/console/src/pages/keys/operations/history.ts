/** Finds an operation's writes in the cluster's history. */

import { guardOf } from "@kvorum/key-formats/planner";
import { orNull } from "../../../api/problem.ts";
import type { Cluster, PastWrite } from "./cluster.ts";
import {
  isAtomicDeletion,
  type Journal,
  latest,
  type Operation,
  type Unconfirmed,
  update,
  type Witness,
  type Writes,
} from "./journal.ts";

/** A request that has not been applied after this time never will be. A member gives up far earlier. */
export const REQUEST_LIFETIME_MS = 60_000;

/** A 32-bit FNV-1a hash that does not depend on the order. It detects mistakes, not forgeries. */
export function digestOf(items: readonly (readonly unknown[])[]): number {
  let sum = 0;
  for (const item of items) {
    const text = JSON.stringify(item);
    let hash = 0x811c9dc5;
    for (let at = 0; at < text.length; at++)
      hash = Math.imul(hash ^ text.charCodeAt(at), 0x1000193);
    sum = (sum + hash) | 0;
  }
  return sum;
}

/** Equals the digest of the request that made the writes. */
export const digestOfWrites = (writes: readonly PastWrite[]): number =>
  digestOf(
    writes.map(({ key, past, result }) => [key, guardOf(past), result?.value, result?.lease]),
  );

export function witnessOf(key: string, value: string, revision?: number): Witness {
  return { key, revision, digest: digestOf([[value]]) };
}

/**
 * An operation without a digest cannot prove its history, so it is treated as foreign. Returns false
 * if the history has been compacted.
 */
export async function isFromOtherHistory(cluster: Cluster, operation: Operation): Promise<boolean> {
  const { digest, intent, prefixes, transactions, witness } = operation;
  if (digest === undefined) return true;
  if (witness === undefined) return false;
  const newest = Math.max(...transactions);
  if (newest > (await cluster.revision())) return true;
  const wasEmpty = (revision: number) =>
    orNull(cluster.wasEmpty(prefixes[0]!, revision), "Compacted");
  const entry = await cluster.version(witness.key, witness.revision ?? newest);
  if (entry === undefined) return (await wasEmpty(newest - 1)) !== null;
  if (witnessOf(entry.key, entry.value).digest !== witness.digest) return true;
  return isAtomicDeletion(intent) && (await wasEmpty(newest)) === false;
}

/** For a list, which must also work without a permission. A dialog checks again. */
export async function isKnownAsForeign(cluster: Cluster, operation: Operation): Promise<boolean> {
  return (await orNull(isFromOtherHistory(cluster, operation), "PermissionDenied")) === true;
}

/** Returns the operation that wrote `key` at `revision` of this cluster's history. */
export async function operationAt(
  cluster: Cluster,
  journal: Journal,
  revision: number,
  key: string,
): Promise<Operation | undefined> {
  for (const operation of journal.read()) {
    const { transactions, prefixes } = operation;
    const isMatch = transactions.includes(revision) && prefixes.some((one) => key.startsWith(one));
    if (isMatch && !(await isKnownAsForeign(cluster, operation))) return operation;
  }
  return undefined;
}

/** Yields the writes that have not been compacted. Those of one key are newest first. */
export async function* writesOf(
  cluster: Cluster,
  { prefixes, transactions }: Writes,
  values: boolean,
): AsyncGenerator<PastWrite> {
  const revisions = new Set(transactions);
  const ascending = transactions.toSorted((a, b) => a - b);
  for (const prefix of prefixes) {
    let revision = ascending.at(-1);
    let cursor: string | undefined;
    while (revision !== undefined) {
      const page = await cluster.timeline({ prefix, before: revision + 1, cursor, values });
      yield* page.items.filter((write) => revisions.has(write.revision));
      if (page.cursor === null) break;
      // Skip the writes of other clients, of which there may be many before a Continue.
      const reached = page.items.at(-1)!.revision;
      revision = ascending.findLast((one) => one <= reached);
      cursor = revision === reached ? page.cursor : undefined;
    }
  }
}

/** Returns the writes after a revision by their revision, oldest first, without values. */
async function writesAfter(cluster: Cluster, prefix: string, after: number) {
  const before = (await cluster.revision()) + 1;
  const found: PastWrite[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await cluster.timeline({ prefix, before, cursor, values: false });
    const newer = page.items.filter(({ revision }) => revision > after);
    found.push(...newer);
    cursor = newer.length < page.items.length ? null : page.cursor;
  }
  return Map.groupBy(found.reverse(), ({ revision }) => revision);
}

export interface Applied {
  readonly revision: number;
  readonly keys: number;
  readonly writes: number;
}

/**
 * Searches for a revision that did exactly what the request asked for. If another client has made
 * the very same change, the two cannot be distinguished.
 * @param claimed - the revisions that belong to other requests.
 */
async function findApplied(
  cluster: Cluster,
  { prefixes }: Operation,
  { after, transaction }: Unconfirmed,
  claimed: ReadonlySet<number>,
): Promise<Applied | null> {
  const prefix = transaction?.key ?? prefixes[0]!;
  for (const [revision, found] of await writesAfter(cluster, prefix, after)) {
    if (claimed.has(revision)) continue;
    if (transaction === null) {
      const isAllowed = found.every(({ past }) => guardOf(past) <= after);
      if (isAllowed && (await cluster.wasEmpty(prefix, revision)))
        return { revision, keys: found.length, writes: found.length };
      continue;
    }
    const first = found.find(({ key }) => key === transaction.key);
    if (first === undefined || guardOf(first.past) !== transaction.modRevision) continue;
    const all = await Array.fromAsync(
      writesOf(cluster, { prefixes, transactions: [revision] }, true),
    );
    if (digestOfWrites(all) === transaction.digest)
      return { revision, keys: transaction.keys, writes: all.length };
  }
  return null;
}

/** Records the outcome of a request. Null means that it had no effect. */
export function confirm(
  journal: Journal,
  operation: Operation,
  request: Unconfirmed,
  applied: Applied | null,
): void {
  update(journal, operation, (current) => {
    const unconfirmed = current.unconfirmed.filter(({ id }) => id !== request.id);
    // Another tab may have found the transaction before its response arrived.
    if (applied === null || current.transactions.includes(applied.revision)) return { unconfirmed };
    const isNewest = current.transactions.every((revision) => revision < applied.revision);
    return {
      unconfirmed,
      witness: isNewest ? request.witness : current.witness,
      digest:
        current.digest === undefined
          ? undefined
          : (current.digest + (request.transaction?.digest ?? 0)) | 0,
      transactions: [...current.transactions, applied.revision],
      keys: current.keys + applied.keys,
      writes: current.writes + applied.writes,
      remaining: Math.max(0, current.remaining - applied.keys),
    };
  });
}

/** Finds out which requests without a response were applied, and returns the updated record. */
export async function settle(
  cluster: Cluster,
  journal: Journal,
  operation: Operation,
): Promise<Operation> {
  for (const request of latest(journal, operation).unconfirmed) {
    const hasExpired = cluster.now() - request.sentAt > REQUEST_LIFETIME_MS;
    const claimed = new Set(journal.read().flatMap(({ transactions }) => transactions));
    const applied = await findApplied(cluster, operation, request, claimed);
    if (applied !== null || hasExpired) confirm(journal, operation, request, applied);
  }
  return latest(journal, operation);
}
