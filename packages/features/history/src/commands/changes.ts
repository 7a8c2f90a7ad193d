/** What `kvorum history` requests from either of its sources, and what they return. */

import type { TimeJson } from "@kvorum/feature-kit";

export interface Selection {
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
  /** A time or an age. */
  readonly since: string | undefined;
  readonly limit: number;
}

export interface Change {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly type: "create" | "update" | "delete";
  /** The size of the value in bytes, or null for a deletion. */
  readonly size: number | null;
  readonly time: TimeJson | null;
}

export interface History {
  /** Newest first. */
  readonly changes: readonly Change[];
  /** Whether the limit omitted older changes. */
  readonly hasMore: boolean;
  /** The revision of the newest change that the limit omitted. */
  readonly nextRevision: number | undefined;
  /** The compaction revision if it may have removed some of the selected changes, otherwise 0. */
  readonly compactedAt: number;
  /** Why the changes have no times, or null if they do. */
  readonly withoutTimes: string | null;
}

export const typeOfPut = (version: number): Change["type"] => (version === 1 ? "create" : "update");
