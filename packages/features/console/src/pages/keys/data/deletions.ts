/** Lists the deletions that can still be undone. */

import { read } from "../../../api/staleness.ts";
import type { Query } from "../../../text/bytes.ts";
import type { Time } from "../../../text/time.ts";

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

export function listDeletions(query: Query, signal?: AbortSignal): Promise<DeletionPage> {
  return read("deletions", { permitted: true, ...query }, signal);
}
