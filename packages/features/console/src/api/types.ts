/** The documents of the plain API. Keys and values are strings as described in text/bytes.ts. */

import type { Time } from "../text/time.ts";

export interface Entry {
  readonly key: string;
  /**
   * The value. It may be absent if the request had `values=false` or `maxValueBytes`, in which case
   * `size` is set.
   */
  readonly value?: string;
  readonly size?: number;
  readonly revision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: string | null;
  /** The seconds left on the lease. Only set when one key is read. */
  readonly ttl?: number;
  readonly time?: Time;
  readonly createTime?: Time;
}

export type Change = (
  | ({ readonly type: "put" } & Entry)
  | { readonly type: "delete"; readonly key: string; readonly revision: number }
) & { readonly previous?: Entry | null; readonly time?: Time };

export interface RangePage {
  readonly revision: number;
  readonly entries: readonly Entry[];
  readonly prefixes: readonly string[];
  readonly cursor: string | null;
  readonly count?: number;
}

export interface Permission {
  readonly read: boolean;
  readonly write: boolean;
  readonly from: string;
  /** Exclusive. Absent if the range is unbounded. */
  readonly to?: string;
}

export interface Me {
  readonly authEnabled: boolean;
  readonly readOnly: boolean;
  readonly user: string | null;
  /** Whether the user has the root role. Always true while auth is disabled. */
  readonly isRoot: boolean;
  readonly roles: readonly string[];
  readonly permissions: readonly Permission[];
  /** The optional features that this member has enabled. */
  readonly features: readonly string[];
}
