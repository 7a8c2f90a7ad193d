/**
 * Finds the store's revision at points of the log. Neither file records it, because an entry creates
 * a revision only if it succeeds and changes a key.
 */

import { canChangeKeys, type Write } from "@kvorum/offline";
import type { Change } from "./revisions.ts";

/** The store's revision after the entry `index`. */
export interface Position {
  readonly index: number;
  readonly revision: number;
}

/**
 * Returns the positions that follow from the evidence, in ascending order. It walks the log backwards
 * from `end` and from each unique put, until it cannot decide whether an entry created a revision.
 */
export function findPositions(evidence: {
  readonly first: number;
  readonly last: number;
  /** The entries `first..last` that are writes, by index. */
  readonly writes: ReadonlyMap<number, Write>;
  /** The readable records of all revisions that those entries can have created. */
  readonly changes: ReadonlyMap<number, readonly Change[]>;
  /** The store's revision after `last`, if it is known. */
  readonly end: number | undefined;
  /** The revisions above this one were created by the entries `first..last`. */
  readonly floor: number;
  /** Whether authentication or an alarm can have rejected the entry. */
  readonly mayBeRejected: (index: number) => boolean;
}): Position[] {
  const { first, last, writes, changes, floor, mayBeRejected } = evidence;
  const created = uniquePuts(writes, changes, floor);
  const positions: Position[] = [];
  let revision = evidence.end;
  for (let index = last; index >= first - 1; index--) {
    if (index < last || revision === undefined) revision = created.get(index) ?? revision;
    if (revision === undefined) continue;
    positions.push({ index, revision });
    const write = writes.get(index);
    if (write === undefined || !canChangeKeys(write)) continue;
    const readable = changes.get(revision) ?? [];
    const isCertain = created.has(index) || (write.alwaysWrites && !mayBeRejected(index));
    const fits = readable.every((change) => canMake(write, change));
    if (fits && isCertain) revision--;
    // It is unknown whether this entry has created the revision, or the evidence is contradictory.
    else if (fits || isCertain) revision = undefined;
    // Otherwise the revision's records do not fit the entry, so the entry has changed nothing.
  }
  return positions.reverse();
}

/**
 * Maps an entry to its revision if only that entry and only one record have the same key and value.
 * A record at or below `floor` proves nothing: the entry can be a failed retry of an earlier write.
 */
function uniquePuts(
  writes: ReadonlyMap<number, Write>,
  changes: ReadonlyMap<number, readonly Change[]>,
  floor: number,
): Map<number, number> {
  const ownersOf = (lists: Iterable<readonly [number, Write["puts"] | readonly Change[]]>) => {
    const owners = new Map<string, number | null>();
    for (const [owner, list] of lists) {
      for (const { key, value } of list) {
        const name = `${value} ${key}`;
        owners.set(name, owners.has(name) && owners.get(name) !== owner ? null : owner);
      }
    }
    return owners;
  };
  const indexes = ownersOf([...writes].map(([index, { puts }]) => [index, puts] as const));
  const revisions = ownersOf(changes);
  const created = new Map<number, number>();
  for (const [index, { puts }] of writes) {
    for (const { key, value } of puts) {
      const revision = revisions.get(`${value} ${key}`);
      // A put that keeps the value creates another record with the same contents.
      const isUnique = indexes.get(`${value} ${key}`) === index && !indexes.has(`null ${key}`);
      if (isUnique && revision && revision > floor) created.set(index, revision);
    }
  }
  return created;
}

function canMake({ puts, deleted, revoked }: Write, { key, value }: Change): boolean {
  if (value !== null) return puts.some((put) => put.key === key && (put.value ?? value) === value);
  return revoked !== null || deleted.some(({ start, end }) => start <= key && key < end);
}
