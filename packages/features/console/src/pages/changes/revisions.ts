/** Groups changes by revision, so that a bulk change takes one row and displaces little else. */

import type { Change } from "../../api/types.ts";
import { compareKeys, type Query } from "../../text/bytes.ts";

/** The feed keeps at most this many changes of one revision. */
export const MAX_REVISION_CHANGES = 1000;
/** The minimum number of past changes that are loaded at a time, if they exist. */
export const PAGE_CHANGES = 500;

export interface Revision {
  readonly revision: number;
  /** In key order, and never empty. */
  readonly changes: readonly Change[];
  /** Whether the revision has more changes than the feed keeps. */
  readonly isPartial: boolean;
  /** When the browser received a live revision. Null for a past one, whose changes have a `time`. */
  readonly receivedAt: Date | null;
}

/** @param changes - the changes of one revision; at least one. */
export function toRevision(changes: readonly Change[], receivedAt: Date | null): Revision {
  return {
    revision: changes[0]!.revision,
    changes: changes.slice(0, MAX_REVISION_CHANGES).sort((a, b) => compareKeys(a.key, b.key)),
    isPartial: changes.length > MAX_REVISION_CHANGES,
    receivedAt,
  };
}

/** Returns how many of the first `revisions` fit into `maxChanges`. */
export function countFitting(revisions: readonly Revision[], maxChanges: number): number {
  let total = 0;
  const index = revisions.findIndex(({ changes }) => (total += changes.length) > maxChanges);
  return index < 0 ? revisions.length : index;
}

export interface TimelinePage {
  readonly revision: number;
  readonly cursor: string | null;
  readonly changes: readonly Change[];
}

export interface PastRevisions {
  /** The store's revision at the first request. */
  readonly current: number;
  /** Newest first. */
  readonly revisions: readonly Revision[];
  /** The `before` of the next call, or null if there are no older changes. */
  readonly before: number | null;
}

/** Reads past revisions. A timeline page can end inside a revision, but the result never does. */
export async function readRevisions(
  readPage: (position: Query) => Promise<TimelinePage>,
  before: number | undefined,
): Promise<PastRevisions> {
  const revisions: Revision[] = [];
  let open: Change[] = [];
  let count = 0;
  const closeRevision = () => {
    if (open.length > 0) revisions.push(toRevision(open, null));
    count += open.length;
    open = [];
  };
  let current: number | undefined;
  for (let position: Query = { before }; ;) {
    // One more change shows whether the last revision of a full page is complete.
    const page = await readPage({ ...position, limit: PAGE_CHANGES + 1 });
    current ??= page.revision;
    for (const change of page.changes) {
      if (change.revision !== open[0]?.revision) closeRevision();
      open.push(change);
    }
    if (page.cursor === null) {
      closeRevision();
      return { current, revisions, before: null };
    }
    if (count >= PAGE_CHANGES) return { current, revisions, before: revisions.at(-1)!.revision };
    position = { cursor: page.cursor };
    if (open.length > MAX_REVISION_CHANGES) {
      position = { before: open[0]!.revision };
      closeRevision();
    }
  }
}

export interface FeedRow {
  readonly id: string;
  readonly revision: Revision;
  /** Absent in the row that heads a group. */
  readonly change?: Change;
  /** Whether the row is inside an expanded group. */
  readonly isNested: boolean;
  /** The row's position among its siblings, from 1. */
  readonly position: number;
}

/** A revision with several changes is a group, and the others are plain rows. */
export function toRows(revisions: readonly Revision[], expanded: ReadonlySet<number>): FeedRow[] {
  return revisions.flatMap((revision, index) => {
    const { changes } = revision;
    const top = { id: `${revision.revision}`, revision, isNested: false, position: index + 1 };
    const rowOf = (change: Change) => ({ ...top, id: `${top.id} ${change.key}`, change });
    if (changes.length === 1 && !revision.isPartial) return rowOf(changes[0]!);
    if (!expanded.has(revision.revision)) return top;
    return [
      top,
      ...changes.map((change, i) => ({ ...rowOf(change), isNested: true, position: i + 1 })),
    ];
  });
}

/** Keeps the changes that match, and the revisions that have such a change. */
export function filterRevisions(
  revisions: readonly Revision[],
  matches: (change: Change) => boolean,
): Revision[] {
  return revisions
    .map((revision) => ({ ...revision, changes: revision.changes.filter(matches) }))
    .filter(({ changes }) => changes.length > 0);
}

/** Returns the longest prefix of all keys that ends with `separator`, or "" if there is none. */
export function commonPrefix({ changes }: Revision, separator: string): string {
  if (separator === "") return "";
  // The keys are sorted, so the first and the last share the least.
  const last = changes.at(-1)!.key;
  let prefix = "";
  for (const segment of changes[0]!.key.split(separator).slice(0, -1)) {
    if (!last.startsWith(prefix + segment + separator)) break;
    prefix += segment + separator;
  }
  return prefix;
}
