/** Keys of bucket `meta` that the backend writes itself (docs/spec/disk-format.md 6). */

import { utf8ToBytes } from "@kvorum/base";

export const metaKeys = {
  /** u64 BE: index of the last applied entry. */
  consistentIndex: utf8ToBytes("consistent_index"),
  /** u64 BE: raft term of the last applied entry. */
  term: utf8ToBytes("term"),
  /** JSON of the ConfState. */
  confState: utf8ToBytes("confState"),
} as const;
