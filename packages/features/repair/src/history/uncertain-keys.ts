/** Names the keys whose final state depends on an entry that is not certain. */

import { bytesToUtf8, latin1ToBytes } from "@kvorum/base";
import { END_OF_KEYS, isSingleKey, type StoreRecords, type Write } from "@kvorum/offline";
import { changeOf, mainOf, type StoredRecord } from "./revisions.ts";

const quoted = (key: string) => JSON.stringify(bytesToUtf8(latin1ToBytes(key)));

/** Names the keys of the records after `revision`. */
export function* keysAfter(records: StoreRecords, revision: number): Generator<number, string[]> {
  const keys: string[] = [];
  for (const record of revision === Infinity ? [] : records.read("key")) {
    yield 0;
    if (mainOf(record) > revision) keys.push(quoted(changeOf(record).key));
  }
  return keys;
}

export function* uncertainKeysOf(task: {
  /** The records that are readable or were reproduced with certainty. */
  readonly records: StoreRecords;
  readonly guessed: readonly StoredRecord[];
  readonly writes: ReadonlyMap<number, Write>;
  /** The last entry that the store had applied. */
  readonly stored: number;
  readonly lostUpTo: number;
  readonly isUncertain: (index: number) => boolean;
}): Generator<number, string[]> {
  const { writes, stored, lostUpTo } = task;
  const uncertain = [...writes].filter(([index]) => task.isUncertain(index));
  if (uncertain.length === 0 && task.guessed.length === 0) return [];
  /** The value of the last stored put of each key. Undefined if a deletion may have followed. */
  const lastValues = new Map<string, number | null | undefined>();
  for (const [index, { puts, deleted }] of writes) {
    if (index > stored) break;
    for (const { key, value } of puts) lastValues.set(key, value);
    for (const range of deleted) if (isSingleKey(range)) lastValues.set(range.start, undefined);
  }
  const newest = new Map<string, { revision: number; value: number | null }>();
  for (const record of task.records.read("key")) {
    yield 0;
    const { key, value } = changeOf(record);
    if (lastValues.has(key) && mainOf(record) >= (newest.get(key)?.revision ?? 0))
      newest.set(key, { revision: mainOf(record), value });
  }
  /** Whether the key's newest record follows every gap, or has the value of the key's last put. */
  const isSettled = (key: string): boolean => {
    const { revision = -1, value = null } = newest.get(key) ?? {};
    return revision >= lostUpTo || (value !== null && value === lastValues.get(key));
  };
  const names = uncertain.flatMap(([index, { puts, deleted, revoked }]) => [
    ...[...puts.map(({ key }) => key), ...deleted.filter(isSingleKey).map(({ start }) => start)]
      .filter((key) => index > stored || !isSettled(key))
      .map(quoted),
    ...deleted
      .filter((range) => !isSingleKey(range))
      .map(
        ({ start, end }) => `${quoted(start)} to ${end === END_OF_KEYS ? "the end" : quoted(end)}`,
      ),
    ...(revoked === null ? [] : [`the keys of lease ${BigInt.asUintN(64, revoked).toString(16)}`]),
  ]);
  for (const record of task.guessed) {
    const { key } = changeOf(record);
    if (mainOf(record) >= (newest.get(key)?.revision ?? 0)) names.push(quoted(key));
  }
  return [...new Set(names)];
}
