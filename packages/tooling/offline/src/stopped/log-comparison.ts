/**
 * Compares the revisions of a bbolt database with the log. bbolt has no checksums, so this is the only
 * way to detect an outdated page that is still well formed. It also shows whether a snapshot file has
 * the same history as the member.
 *
 * - A put in the log *matches* a record if both have the same key and value.
 * - An *anchor* is a matched put that has most likely succeeded: it is unconditional, or a guarded
 *   update of an existing key. It links a log index to a revision.
 *
 * A healthy database must never produce a finding. Its free pages can hold later revisions (after
 * SIGKILL during a commit), or revisions of another history (after a restore).
 */

import v8 from "node:v8";
import { bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import { DecodeError, mvccpb } from "@kvorum/proto";
import {
  type BboltRecords,
  type LogSurvey,
  readUint64,
  TOMBSTONE_KEY_BYTES,
} from "@kvorum/storage";
import { digestOf, effectOf, isSingleKey, isWrite, type Put, type Write } from "./log-writes.ts";
import { loadBucket } from "./store-facts.ts";

/** The entries that are compared after the applied index. */
const MAX_PENDING_ENTRIES = 5000;
/** Bounds their memory, because one transaction can name many keys. */
const MAX_PENDING_PUTS = 10_000;
/** An operation needs about 1 KiB, and the comparisons of several trees can be in memory together. */
const HEAP_BYTES_PER_OPERATION = 16 * 1024;
/** How many applied entries are compared, and how many operations they may have. */
const maxApplied = (): number =>
  Math.max(10_000, Math.floor(v8.getHeapStatistics().heap_size_limit / HEAP_BYTES_PER_OPERATION));
/** With fewer anchors, the median one is too likely to be a failed retry of an older update. */
const MIN_ANCHORS = 10;
const AUTH_ENABLED = utf8ToBytes("authEnabled");

interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface Comparison {
  /** The highest revision of the records, or 0. */
  readonly lastRevision: number;
  /** Whether the log has the entry at the applied index. */
  readonly isCovered: boolean;
  /** Whether the newest put of the records matches an applied entry. */
  readonly isShared: boolean;
  /** The indexes of the applied entries whose changes are missing from the records, ascending. */
  readonly lacking: readonly number[];
  /** Whether the last entry in `lacking` comes after every entry that has a record. */
  readonly isEndLost: boolean;
  /**
   * Set if changes are missing from the middle of the history. If entries 7 and 9 have records but
   * entry 8 does not, `after` is the key of entry 7's record.
   */
  readonly divergence: { readonly after: Uint8Array | null } | null;
  /** Whether the records include entries after the applied index. */
  readonly isAhead: "yes" | "possibly" | "no";
  /** Tests whether a record's value differs from the put that wrote it. Null if none does. */
  readonly isAltered: ((record: Pair) => boolean) | null;
}

/** All puts in the excerpt that have the same key and value. */
interface Match {
  readonly put: Put;
  /** The last applied entry with this put, or 0. */
  index: number;
  /** Whether an entry after the applied index has this put. */
  isPending: boolean;
  /** Whether the put of the entry `index` is an anchor. */
  isAnchor: boolean;
  /** The key of the newest matching record. */
  record: Uint8Array | null;
}

/** The newest record of a key. */
interface Latest {
  readonly revision: number;
  readonly isDeleted: boolean;
  readonly match: Match | undefined;
}

const nameOf = (key: string, value: number | null): string => `${value} ${key}`;
const revisionOf = (key: Uint8Array | null): number => (key === null ? 0 : readUint64(key, 0));

/** The entries around the applied index. */
class Excerpt {
  /** The applied writes, by index. */
  readonly writes = new Map<number, Write>();
  readonly matches = new Map<string, Match>();
  /** The matches of each key that a write puts, deletes or guards. */
  readonly byKey = new Map<string, Match[]>();
  isCovered = false;
  /** The entries after this index have created only revisions that are not compacted. */
  compactionIndex = 0;
  /** Neither authentication nor an alarm can have rejected an entry after this index. */
  accessIndex = 0;
  #pendingCount = 0;

  *read(log: LogSurvey, applied: number, compacted: number): Generator<number, void> {
    const span = log.spans.findLast(({ first }) => first <= applied + 1);
    // If the log continues after a gap, a leader's snapshot has replaced the earlier entries.
    if (span === undefined || (span.last < applied && span.last < log.highest.index)) return;
    this.isCovered = span.first <= applied && applied <= span.last;
    const last = span.last < applied ? Math.min(span.last, log.committedIndex) : span.last;
    if (last < applied || compacted === Infinity) this.compactionIndex = Infinity;
    const end = Math.min(last, applied);
    const first = yield* firstCompared(log, Math.max(span.first, end - maxApplied()), end);
    for (const entry of log.entries(first, last)) {
      yield 0;
      const [index, effect] = [entry.Index, decodedEffect(entry)];
      if (effect === "access") this.accessIndex = index;
      else if (isWrite(effect)) this.#add(index, effect, applied);
      else if (typeof effect === "object" && effect?.compacted === compacted)
        this.compactionIndex = Math.max(this.compactionIndex, index);
    }
  }

  #add(index: number, write: Write, applied: number): void {
    const { guards = [], deleted = [] } = write.guarded ?? {};
    if (index <= applied) {
      this.writes.set(index, write);
      for (const key of [...guards.map(({ key }) => key), ...deleted.map(({ start }) => start)])
        this.#matchesOf(key);
    }
    for (const put of write.puts) {
      const name = nameOf(put.key, put.value);
      let match = this.matches.get(name);
      if (match === undefined) {
        if (index > applied + MAX_PENDING_ENTRIES) continue;
        if (index > applied && ++this.#pendingCount > MAX_PENDING_PUTS) continue;
        match = { put, index: 0, isPending: false, isAnchor: false, record: null };
        this.matches.set(name, match);
        this.#matchesOf(put.key).push(match);
      }
      if (index > applied) match.isPending = true;
      else {
        match.index = index;
        match.isAnchor =
          write.guarded?.puts.includes(put) === true &&
          guards.every(({ revision }) => revision > 0);
      }
    }
  }

  #matchesOf(key: string): Match[] {
    if (!this.byKey.has(key)) this.byKey.set(key, []);
    return this.byKey.get(key)!;
  }

  /** Returns null if no write concerns the record's key. */
  lookUp({ key: name, value }: Pair) {
    const pair = mvccpb.decodeKeyValue(value);
    const key = bytesToLatin1(pair.key);
    if (!this.byKey.has(key)) return null;
    const isDeleted = name.length === TOMBSTONE_KEY_BYTES;
    const match = isDeleted ? undefined : this.matches.get(nameOf(key, digestOf(pair.value)));
    return { key, isDeleted, match, valueBytes: pair.value.length };
  }

  /** Whether the key has a put with `ignore_value`, which can have written any of its records. */
  keepsValue(key: string): boolean {
    return this.matches.has(nameOf(key, null));
  }
}

/** Returns the index of the first entry to compare, so that about `maxApplied()` operations are compared. */
function* firstCompared(log: LogSurvey, first: number, last: number): Generator<number, number> {
  const sizes: { index: number; count: number }[] = [];
  for (const entry of first <= last ? log.entries(first, last) : []) {
    yield 0;
    const effect = decodedEffect(entry);
    if (!isWrite(effect)) continue;
    const { puts, deleted, read } = effect;
    sizes.push({ index: entry.Index, count: puts.length + deleted.length + read.length });
  }
  let remaining = maxApplied();
  for (const { index, count } of sizes.reverse()) {
    remaining -= count;
    if (remaining <= 0) return index;
  }
  return first;
}

/** An entry that cannot be decoded may have changed anything. Applying it reports the error. */
function decodedEffect(entry: Parameters<typeof effectOf>[0]) {
  try {
    return effectOf(entry);
  } catch (error) {
    if (error instanceof DecodeError) return "access";
    throw error;
  }
}

/**
 * @param records - the revisions to compare: those of the tree, or all readable ones.
 * @param log - if null, only `lastRevision` is determined.
 */
export function* compareWithLog(task: {
  readonly database: BboltRecords;
  readonly records: Iterable<Pair>;
  readonly applied: number;
  readonly log: LogSurvey | null;
  readonly sizeBytes: number;
}): Generator<number, Comparison> {
  const { database, applied, log } = task;
  const compacted = database.compactedRevision();
  const excerpt = new Excerpt();
  if (log !== null) yield* excerpt.read(log, applied, compacted);

  const latest = new Map<string, Latest>();
  /** The highest revision among the records that match no put, for each key and value length. */
  const unmatched = new Map<string, number>();
  let lastPut = { revision: 0, index: 0 };
  let [lastRevision, doneBytes] = [0, 0];
  for (const record of task.records) {
    doneBytes += record.key.length + record.value.length;
    yield doneBytes / task.sizeBytes;
    const revision = revisionOf(record.key);
    lastRevision = Math.max(lastRevision, revision);
    const found = excerpt.lookUp(record);
    const isPut = record.key.length !== TOMBSTONE_KEY_BYTES && record.value.length > 0;
    if (isPut && revision >= lastPut.revision) {
      const kept = found && excerpt.matches.get(nameOf(found.key, null));
      lastPut = { revision, index: Math.max(found?.match?.index ?? 0, kept?.index ?? 0) };
    }
    if (found === null) continue;
    const { key, isDeleted, match, valueBytes } = found;
    if (revision >= (latest.get(key)?.revision ?? 0))
      latest.set(key, { revision, isDeleted, match });
    if (match === undefined && !isDeleted) {
      const name = nameOf(key, valueBytes);
      unmatched.set(name, Math.max(revision, unmatched.get(name) ?? 0));
    } else if (match && revision > revisionOf(match.record))
      match.record = Uint8Array.from(record.key);
  }

  const matches = [...excerpt.matches.values()];
  const stored = matches.filter(({ index, record }) => index > 0 && record !== null);
  const accessIndex = mayReject(database) ? Infinity : excerpt.accessIndex;
  // A record above the compacted revision shows that the entries after its put are not compacted.
  const uncompacted = stored.reduce(
    (least, { index, put, record }) =>
      revisionOf(record) > compacted && !excerpt.keepsValue(put.key)
        ? Math.min(least, index)
        : least,
    excerpt.compactionIndex,
  );
  const lacking = new Set([
    ...lackingWrites(excerpt, latest, Math.max(uncompacted, accessIndex)),
    ...(yield* unreachableWrites(excerpt, database, compacted)),
  ]);
  for (const [index, { alwaysWrites }] of lastPut.revision > compacted ? excerpt.writes : []) {
    // The newest put may also be that of a later entry, or of one that the log has lost.
    if (alwaysWrites && excerpt.isCovered && index > Math.max(lastPut.index, accessIndex))
      lacking.add(index);
  }

  // Every record above the revision `anchored` was written by an entry of the excerpt. Use the median
  // anchor instead of the lowest one, because a failed retry can match a much older record.
  const anchors = stored
    .flatMap(({ isAnchor, index, record }) =>
      isAnchor && index > accessIndex ? revisionOf(record) : [],
    )
    .sort((a, b) => a - b);
  const anchored = anchors.length < MIN_ANCHORS ? Infinity : anchors[anchors.length >>> 1]!;
  const highestOf = (list: readonly Match[]) =>
    list.reduce<Uint8Array | null>(
      (best, { record }) => (revisionOf(record) > revisionOf(best) ? record : best),
      null,
    );
  const pending = revisionOf(
    highestOf(matches.filter(({ index, put }) => index === 0 && !excerpt.keepsValue(put.key))),
  );
  const possibly = pending > revisionOf(highestOf(stored)) ? "possibly" : "no";
  const altered = new Set(
    matches.flatMap(({ put: { key, valueBytes }, record }) => {
      const name = nameOf(key, valueBytes);
      const isSuspect = record === null && (unmatched.get(name) ?? 0) > anchored;
      return isSuspect && !excerpt.keepsValue(key) ? name : [];
    }),
  );
  const isAltered = (record: Pair): boolean => {
    const found = revisionOf(record.key) > anchored ? excerpt.lookUp(record) : null;
    if (found === null || found.isDeleted || found.match !== undefined) return false;
    return altered.has(nameOf(found.key, found.valueBytes));
  };
  const sorted = [...lacking].sort((a, b) => a - b);
  const [firstLacking = Infinity] = sorted;
  return {
    lastRevision,
    isCovered: excerpt.isCovered,
    isShared: excerpt.isCovered && isLastWrite(excerpt, lastPut.index),
    lacking: sorted,
    isEndLost: (sorted.at(-1) ?? 0) > lastPut.index,
    divergence:
      firstLacking <= lastPut.index
        ? { after: highestOf(stored.filter(({ index }) => index < firstLacking)) }
        : null,
    isAhead: pending > anchored ? "yes" : possibly,
    isAltered: altered.size > 0 && excerpt.isCovered ? isAltered : null,
  };
}

function isLastWrite({ writes }: Excerpt, index: number): boolean {
  return index > 0 && [...writes].every(([at, { alwaysWrites }]) => at <= index || !alwaysWrites);
}

function mayReject(database: BboltRecords): boolean {
  const [auth, alarms] = [loadBucket(database, "auth"), loadBucket(database, "alarm")];
  const isKnown = auth.gaps.length === 0 && alarms.gaps.length === 0;
  return !isKnown || auth.get(AUTH_ENABLED)?.[0] === 1 || alarms.records.length > 0;
}

/**
 * Yields the entries after `start` that must have succeeded, but whose changes have no record.
 *
 * Suppose that entry 20 is `if mod("a") = 7, put "a"`, and that the newest record of "a" has revision 7.
 * The guard must then have held, so a newer record is missing.
 */
function* lackingWrites(
  excerpt: Excerpt,
  latest: ReadonlyMap<string, Latest>,
  start: number,
): Generator<number, void> {
  const writes = [...excerpt.writes].filter(([index]) => index > start);
  const lastDeletions = new Map<string, number>();
  let lastWideDeletion = 0;
  for (const [index, { deleted, revoked }] of writes) {
    for (const range of deleted) {
      if (isSingleKey(range)) lastDeletions.set(range.start, index);
      else lastWideDeletion = index;
    }
    if (revoked !== null) lastWideDeletion = index;
  }
  /** Returns the key's mod revision before the entry, 0 if it was absent, or null if that is unknown. */
  const revisionBefore = (key: string, index: number): number | null => {
    const { revision = 0, isDeleted = false, match = undefined } = latest.get(key) ?? {};
    if (isDeleted)
      return Math.max(lastWideDeletion, lastDeletions.get(key) ?? 0) < index ? 0 : null;
    return (match?.index ?? 0) < index && !excerpt.keepsValue(key) ? revision : null;
  };
  for (const [index, { guarded }] of writes) {
    if (!guarded?.guards.every(({ key, revision }) => revisionBefore(key, index) === revision))
      continue;
    const isLacking =
      guarded.puts.some(
        ({ key, value }) => excerpt.matches.get(nameOf(key, value))!.record === null,
      ) ||
      guarded.deleted.some((range) => isSingleKey(range) && revisionBefore(range.start, index));
    if (isLacking) yield index;
  }
}

/** Returns the applied entries whose puts are uncompacted, and only in pages outside the tree. */
function* unreachableWrites(
  excerpt: Excerpt,
  database: BboltRecords,
  compacted: number,
): Generator<number, number[]> {
  const isAbsent = (match: Match | undefined): match is Match =>
    match?.record === null && !match.isPending && match.put.value !== null;
  const indexes: number[] = [];
  if (![...excerpt.matches.values()].some(isAbsent)) return indexes;
  for (const record of database.readAllLeaves()) {
    yield 1;
    const match = revisionOf(record.key) > compacted ? excerpt.lookUp(record)?.match : undefined;
    if (isAbsent(match)) indexes.push(match.index);
  }
  return indexes;
}
