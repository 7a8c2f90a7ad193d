/**
 * Finds the store's revision at points of the log. Neither file records it, because an entry creates
 * a revision only if it succeeds and changes a key.
 */

import { assert } from "@kvorum/base";
import { canChangeKeys, type Write } from "@kvorum/offline";
import type { Change } from "./revisions.ts";

/** The store's revision after the entry `index`. */
export interface Position {
  readonly index: number;
  readonly revision: number;
}

/**
 * Returns the positions that follow from the evidence, in ascending order. It walks the log backwards
 * from each known position or unique put, for as long as it can decide whether an entry has created the
 * current revision.
 */
export function findPositions(evidence: {
  readonly first: number;
  readonly last: number;
  /** The entries `first..last` that are writes, by index. */
  readonly writes: ReadonlyMap<number, Write>;
  /** The readable records of all revisions that those entries can have created. */
  readonly changes: ReadonlyMap<number, readonly Change[]>;
  readonly known: readonly Position[];
  /** Whether authentication or an alarm can have rejected the entry. */
  readonly mayBeRejected: (index: number) => boolean;
}): Position[] {
  const { first, last, writes, changes, known, mayBeRejected } = evidence;
  assert(
    known.every(({ index }) => index <= last),
    "a known position is after the window",
  );
  const created = uniquePuts(writes, changes);
  const positions: Position[] = [];
  let revision: number | undefined;
  for (let index = last; index >= first - 1; index--) {
    revision = known.find((one) => one.index === index)?.revision ?? created.get(index) ?? revision;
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
    // Otherwise the entry cannot have created this revision, so it has created none.
  }
  return positions.reverse();
}

/** Maps an entry to its revision if it has a put that no other entry and only one record has. */
function uniquePuts(
  writes: ReadonlyMap<number, Write>,
  changes: ReadonlyMap<number, readonly Change[]>,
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
      if (isUnique && revision) created.set(index, revision);
    }
  }
  return created;
}

function canMake({ puts, deleted, revoked }: Write, { key, value }: Change): boolean {
  if (value !== null) return puts.some((put) => put.key === key && (put.value ?? value) === value);
  return revoked !== null || deleted.some(({ start, end }) => start <= key && key < end);
}
