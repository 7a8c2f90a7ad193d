/**
 * Finds the changes of a few keys in the key index, so that their watchers can catch up without
 * reading the changes of all other keys.
 */

import { latin1ToBytes } from "@kvorum/base";
import type { KeyIndex } from "./key-index.ts";

export interface KeyChange {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
}

/** The maximum number of changes that are collected at a time. */
const MAX_CHANGES = 512;
/** If fewer revisions hold MAX_CHANGES, a scan is faster than a lookup of each record. */
const MIN_WINDOW_REVISIONS = 4 * MAX_CHANGES;

/**
 * Visits the changes of `keys` in ascending order, starting at `fromRevision`, which must be above
 * the compact revision. Returns null if `visit` has returned false. Otherwise returns the first
 * revision that is not covered, which is less than `beforeRevision` if the changes are dense.
 */
export function visitKeyChanges(
  index: KeyIndex,
  range: { keys: readonly string[]; fromRevision: number; beforeRevision: number },
  visit: (change: KeyChange) => boolean,
): number | null {
  const ids = range.keys
    .map((key) => index.find(latin1ToBytes(key), 0, key.length))
    .filter((id) => id >= 0);
  let from = range.fromRevision;
  for (let window = MIN_WINDOW_REVISIONS; window >= MIN_WINDOW_REVISIONS;) {
    const before = Math.min(from + window, range.beforeRevision);
    if (before <= from) break;
    const changes = changesBetween(index, ids, from, before);
    if (changes === null) window /= 2;
    else if (!changes.every(visit)) return null;
    else [from, window] = [before, 2 * window];
  }
  return from;
}

/** Returns the changes in ascending order, or null if there are more than MAX_CHANGES. */
function changesBetween(
  index: KeyIndex,
  ids: readonly number[],
  from: number,
  before: number,
): KeyChange[] | null {
  const changes: KeyChange[] = [];
  let isInRange = true;
  const add = (main: number, sub: number, isTombstone: boolean): void => {
    isInRange = main >= from;
    if (isInRange && main < before) changes.push({ main, sub, isTombstone });
  };
  for (const id of ids) {
    add(index.modRevision(id), index.modSub(id), !index.isLive(id));
    let place = isInRange ? index.historyBefore(id, before, 0) : 0;
    while (place !== 0 && isInRange && changes.length <= MAX_CHANGES) {
      place = index.visitHistory(place, 1, add);
    }
    if (changes.length > MAX_CHANGES) return null;
  }
  return changes.sort((a, b) => a.main - b.main || a.sub - b.sub);
}
