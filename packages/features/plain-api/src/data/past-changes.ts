/**
 * Finds past changes and deletions in the key index. The cost depends at most on the number of selected
 * keys, and not on the number of writes to other keys. Only the values of the returned page are read.
 */

import {
  ALL_KEYS,
  type Calls,
  checkReadable,
  deletionJson,
  type EntryOptions,
  entryJson,
  type Interval,
  intersect,
} from "@kvorum/feature-kit";
import { MAX_PAGE_BYTES, MAX_SAMPLE_ITEMS } from "../limits.ts";

export interface Selection {
  /** Sorted and disjoint. The caller must have authorized them with `openView`. */
  readonly intervals: readonly Interval[];
  readonly limit: number;
}

/** Identifies a change. Changes are ordered by revision, and then by key. */
export interface Position {
  readonly revision: number;
  readonly key: Uint8Array;
}

/** The keys that were deleted at one revision and have not been created again. */
export interface Deletion {
  readonly revision: number;
  count: number;
  /** The first few keys. */
  readonly keys: Uint8Array[];
}

const byPosition = (a: Position, b: Position): number =>
  a.revision - b.revision || Buffer.compare(a.key, b.key);

/**
 * Yields, in chunks, the latest change of each key of `intervals` within `range`. The caller may
 * raise `bounds.after` between chunks.
 */
function* latestChanges(
  calls: Calls,
  intervals: readonly Interval[],
  range: Interval,
  bounds: { readonly revision: number; readonly after: number },
) {
  for (const interval of intervals) {
    for (let rest = intersect(interval, range); rest !== null;) {
      calls.throwIfCanceled();
      const { changes, next } = calls.host.replica.keys.latestChanges(rest, bounds);
      yield changes;
      rest = next && { start: next, end: rest.end };
    }
  }
}

/** The factor by which the search for a timeline's keys extends into the past in each round. */
const WINDOW_GROWTH = 16;

/**
 * Returns the `count` keys whose latest change before `before` is the newest, oldest first. The index
 * skips the keys that have not changed for long, so the search starts with the last few revisions.
 * @param oldest - changes up to this revision are omitted.
 */
function* newestKeys(
  calls: Calls,
  intervals: readonly Interval[],
  { before, oldest, count }: { before: Position; oldest: number; count: number },
): Generator<void, Position[]> {
  for (let window = 2 * count; ; window *= WINDOW_GROWTH) {
    const after = Math.max(oldest, before.revision - window);
    const newest = yield* newestKeysAfter(calls, intervals, { before, after, count });
    if (newest.length === count || after === oldest) return newest;
  }
}

function* newestKeysAfter(
  calls: Calls,
  intervals: readonly Interval[],
  { before, after, count }: { before: Position; after: number; count: number },
): Generator<void, Position[]> {
  let newest: Position[] = [];
  for (const [range, revision] of [
    [{ start: ALL_KEYS.start, end: before.key }, before.revision],
    [{ start: before.key, end: null }, before.revision - 1],
  ] as const) {
    const bounds = { revision, after };
    for (const changes of latestChanges(calls, intervals, range, bounds)) {
      if (changes.length > 0) newest = newest.concat(changes).sort(byPosition).slice(-count);
      if (newest.length === count) bounds.after = newest[0]!.revision - 1;
      yield;
    }
  }
  return newest;
}

/** Returns the changes before `before` as serialized JSON, newest first. */
export function* readTimeline(
  calls: Calls,
  page: Selection &
    EntryOptions & {
      readonly before: Position;
      readonly after: number;
      readonly previous: boolean;
    },
): Generator<void, { changes: string[]; next: Position | null }> {
  const { replica } = calls.host;
  // The newest N changes belong to at most N keys. One more shows whether there is another page.
  const queue = yield* newestKeys(calls, page.intervals, {
    before: page.before,
    oldest: Math.max(0, page.after, replica.compactRevision),
    count: page.limit + 1,
  });
  const changes: string[] = [];
  let [last, bytes] = [page.before, 0];
  while ((queue.at(-1)?.revision ?? 0) > Math.max(page.after, replica.compactRevision)) {
    if (changes.length === page.limit || bytes >= MAX_PAGE_BYTES) return { changes, next: last };
    last = queue.pop()!;
    const { key, revision } = last;
    const entry = replica.keys.read(key, revision);
    const json =
      entry === null ? deletionJson(key, revision, page) : entryJson(entry, page, { type: "put" });
    const previous = replica.keys.changeBefore(key, revision);
    if (page.previous) {
      const options = { maxValueBytes: page.maxValueBytes };
      json["previous"] = previous?.entry ? entryJson(previous.entry, options) : null;
    }
    changes.push(JSON.stringify(json));
    bytes += changes.at(-1)!.length;
    if (previous !== null) {
      const position = { key, revision: previous.revision };
      queue.splice(queue.findLastIndex((one) => byPosition(one, position) < 0) + 1, 0, position);
    }
    yield;
  }
  return { changes, next: null };
}

/** Groups the keys that are absent at `revision` by the revision of their deletion, newest first. */
export function* readDeletions(
  calls: Calls,
  page: Selection & { readonly revision: number; readonly before: number },
): Generator<void, { deletions: Deletion[]; next: number | null }> {
  const groups = new Map<number, Deletion>();
  const bounds = { revision: page.revision, after: 0 };
  for (const changes of latestChanges(calls, page.intervals, ALL_KEYS, bounds)) {
    for (const { key, revision, isDeletion } of changes) {
      if (!isDeletion || revision >= page.before) continue;
      const group = groups.get(revision) ?? { revision, count: 0, keys: [] };
      groups.set(revision, group);
      if (group.count++ < MAX_SAMPLE_ITEMS) group.keys.push(key);
    }
    if (groups.size > page.limit) {
      const dropped = [...groups.keys()].sort((a, b) => b - a).slice(page.limit);
      for (const revision of dropped) groups.delete(revision);
      bounds.after = dropped[0]!;
    }
    yield;
  }
  const { compactRevision } = calls.host.replica;
  const deletions = [...groups.values()]
    .filter(({ revision }) => revision > compactRevision)
    .sort((a, b) => b.revision - a.revision);
  const hasMore = bounds.after > Math.max(0, compactRevision);
  return { deletions, next: hasMore ? deletions.at(-1)!.revision : null };
}

/**
 * Returns the last entries of the keys that were deleted at `deletedAt` and are still absent at
 * `revision`, as serialized JSON.
 * @throws Problem Compacted
 */
export function* readDeletedEntries(
  calls: Calls,
  page: Selection & {
    readonly revision: number;
    readonly deletedAt: number;
    readonly start: Uint8Array;
  },
): Generator<void, { entries: string[]; next: Uint8Array | null }> {
  const { deletedAt, revision, start } = page;
  const entries: string[] = [];
  let bytes = 0;
  const bounds = { revision, after: deletedAt - 1 };
  for (const changes of latestChanges(calls, page.intervals, { start, end: null }, bounds)) {
    for (const { key, isDeletion, revision: changedAt } of changes) {
      if (!isDeletion || changedAt !== deletedAt) continue;
      if (entries.length === page.limit || bytes >= MAX_PAGE_BYTES) return { entries, next: key };
      checkReadable(calls, deletedAt - 1);
      const entry = calls.host.replica.keys.read(key, deletedAt - 1);
      // There is no entry if one transaction created and deleted it.
      if (entry === null) continue;
      entries.push(JSON.stringify(entryJson(entry)));
      bytes += entries.at(-1)!.length;
      yield;
    }
    yield;
  }
  checkReadable(calls, deletedAt - 1);
  return { entries, next: null };
}
