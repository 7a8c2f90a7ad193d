/**
 * Reproduces the revisions that a corrupt store lacks by applying the log again from an earlier
 * position. Each readable revision must be reproduced unchanged. The replay stops at the first
 * entry that is not certain, unless it may guess.
 */

import { assert } from "@kvorum/base";
import type { StoreRecords } from "@kvorum/offline";
import { isSingleKey, type Write } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import { GuardGuesser } from "./guard-guesser.ts";
import { MemoryReplay } from "./memory-replay.ts";
import type { Position } from "./positions.ts";
import { type Change, changeOf, mainOf, type RevisionGap, type StoredRecord } from "./revisions.ts";

/** What the readable records prove about a state. */
export interface Certainty {
  /** A key's state is known if it has a record at or above this revision. 0 if there is no gap. */
  readonly lostUpTo: number;
  readonly areLeasesKnown: boolean;
  /** Whether the permissions and alarms are known. */
  readonly isAccessKnown: boolean;
}

export interface Reproduction {
  readonly start: Position;
  /** The last position that the replay has reached without a contradiction. */
  readonly end: Position;
  /** The records up to `end` that were not readable. */
  readonly added: readonly StoredRecord[];
  readonly leases: readonly StoredRecord[];
}

/**
 * Whether a write has its original result in a state that may have lost records.
 * @param revisions - the revision of each key's last readable record.
 */
export function isCertain(
  { read, deleted, revoked, needsLease }: Write,
  { lostUpTo, areLeasesKnown, isAccessKnown }: Certainty,
  revisions: ReadonlyMap<string, number>,
): boolean {
  if (!isAccessKnown || (needsLease && !areLeasesKnown)) return false;
  if (revoked !== null) return areLeasesKnown && lostUpTo === 0;
  return (
    lostUpTo === 0 ||
    [...read, ...deleted].every(
      (range) => isSingleKey(range) && (revisions.get(range.start) ?? 0) >= lostUpTo,
    )
  );
}

export function* reproduce(task: {
  readonly records: StoreRecords;
  readonly log: LogSurvey;
  readonly start: Position;
  readonly last: number;
  /** The stored leases include the entries up to this index, and possibly later ones. */
  readonly storedIndex: number;
  readonly writes: ReadonlyMap<number, Write>;
  readonly changes: ReadonlyMap<number, readonly Change[]>;
  readonly certainty: Certainty;
  /** The gaps that certain replays could not close. If set, the replay guesses. */
  readonly guessedGaps?: readonly RevisionGap[] | undefined;
}): Generator<number, Reproduction> {
  const { records, log, start, last, storedIndex, writes, changes, certainty } = task;
  assert(start.index <= last, "a reproduction starts after the last stored entry");
  const between = (from: number, to: number): Write[] =>
    [...writes].flatMap(([index, write]) => (index > from && index <= to ? write : []));
  const [redone, undone] = [between(storedIndex, start.index), between(start.index, last)];
  const replay = yield* MemoryReplay.load(records, undone, {
    revision: start.revision,
    redone,
    undone,
  });
  const guesser = task.guessedGaps && new GuardGuesser(replay, task.guessedGaps);
  const added: StoredRecord[] = [];
  let end = start;
  let confirmed = { end, count: 0 };
  for (const entry of log.entries(start.index + 1, last)) {
    yield (entry.Index - start.index) / (last - start.index);
    const write = writes.get(entry.Index);
    const readable = changes.get(replay.revision + 1) ?? [];
    const isSure = write === undefined || isCertain(write, certainty, replay.loaded);
    if (!isSure && !guesser) break;
    const created = guesser ? guesser.apply(entry, isSure).records : replay.apply(entry);
    const made = created.map(changeOf);
    const isSame = ({ sub, key, value }: Change) =>
      made[sub]?.key === key && made[sub].value === value;
    // The revisions before the first gap are complete, so a guess must not add a record to one.
    const isComplete = replay.revision < (task.guessedGaps?.[0]?.after ?? 0);
    const isSurplus = isComplete && made.length > readable.length;
    if (made.length > 0 && (isSurplus || !readable.every(isSame))) {
      // The records since the last readable one may have the wrong revisions.
      end = confirmed.end;
      added.length = confirmed.count;
      break;
    }
    const isReadable = readable.length > 0 && readable.length >= made.length;
    if (!isReadable && !isSure && !certainty.isAccessKnown) break;
    const subs = new Set(readable.map(({ sub }) => sub));
    for (const [sub, record] of created.entries()) if (!subs.has(sub)) added.push(record);
    end = { index: entry.Index, revision: replay.revision };
    if (made.length > 0 && readable.length > 0) confirmed = { end, count: added.length };
  }
  assert(
    added.every((record) => mainOf(record) > start.revision && mainOf(record) <= end.revision),
    "a reproduced record is outside its reproduction",
  );
  return { start, end, added, leases: replay.records("lease") };
}
