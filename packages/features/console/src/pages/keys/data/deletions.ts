/** Lists deletions, and undoes one page by page, so that its size is not limited. */

import { isProblem } from "../../../api/problem.ts";
import { read } from "../../../api/staleness.ts";
import type { Query } from "../../../text/bytes.ts";
import type { Time } from "../../../text/time.ts";
import { RESTORE_PAGE_KEYS } from "./limits.ts";
import { byKey, writeSteps } from "./plans.ts";
import type { FullEntry } from "./store.ts";
import { applySteps, expiredLeases } from "./transactions.ts";

/** How many times in a row a page is read again because a client has created one of its keys. */
const MAX_CONFLICTS = 5;

/** The keys that were deleted at one revision and have not been created again. */
export interface Deletion {
  readonly revision: number;
  readonly time?: Time;
  readonly count: number;
  /** The first few keys. */
  readonly keys: readonly string[];
}

export interface DeletionPage {
  readonly compactedAt: number;
  readonly before: number | null;
  readonly deletions: readonly Deletion[];
}

export interface DeletedKeys {
  readonly prefix: string;
  readonly deletedAt: number;
}

export function listDeletions(query: Query, signal?: AbortSignal): Promise<DeletionPage> {
  return read("deletions", { permitted: true, ...query }, signal);
}

export function readDeleted(
  { prefix, deletedAt }: DeletedKeys,
  page: Query,
  signal?: AbortSignal,
): Promise<{ entries: readonly FullEntry[]; cursor: string | null }> {
  return read("deleted-keys", { prefix, deletedAt, permitted: true, ...page }, signal);
}

export interface UndoOptions {
  /** Whether to restore a key whose lease has expired as a permanent key, instead of skipping it. */
  readonly restoresExpired: boolean;
  /** Called before a page is written. It can throw to stop the operation. */
  onPage(entries: readonly FullEntry[]): void;
  /** Called after each transaction. It can throw to stop the operation. */
  onRestored(count: number): void;
}

/**
 * Creates the deleted keys again, and never overwrites a key. After a failure, another call restores
 * the remaining keys.
 * @returns the number of keys that were skipped because their lease has expired.
 */
export async function undoDeletion(deleted: DeletedKeys, options: UndoOptions): Promise<number> {
  let [skipped, conflicts] = [0, 0];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await readDeleted(deleted, { limit: RESTORE_PAGE_KEYS, cursor });
    options.onPage(page.entries);
    const expired = await expiredLeases(page.entries.map(({ lease }) => lease));
    const wanted = page.entries.flatMap((entry) => {
      if (!expired.has(entry.lease)) return entry;
      return options.restoresExpired ? { ...entry, lease: null } : [];
    });
    try {
      await applySteps(writeSteps(wanted, byKey([])), ({ length }) => options.onRestored(length));
    } catch (error) {
      const isConflict = isProblem(error, "TransactionFailed", "LeaseNotFound");
      if (isConflict && ++conflicts <= MAX_CONFLICTS) continue;
      throw error;
    }
    skipped += page.entries.length - wanted.length;
    conflicts = 0;
    cursor = page.cursor;
  }
  return skipped;
}
