/**
 * Reasons for rejecting a watch, as sent in WatchResponse.cancel_reason. docs/spec/api.md 4.2. The
 * server handles authentication-related reasons.
 */

import { compareBytes } from "@kvorum/base";
import { errorTable } from "@kvorum/proto";

/** Reported by the stream, because the hub does not track watch ids. */
export const DUPLICATE_WATCH_ID = "mvcc: duplicate watch ID provided on the WatchStream";

const RANGE_IS_EMPTY = "mvcc: watcher range is empty";

/** Returns the cancel_reason for rejecting the watch, or null if the hub will accept it. */
export function watchRejection(request: {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
}): string | null {
  if (request.startRevision < 0) return errorTable.Compacted.text;
  const { key, rangeEnd } = request;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  if (rangeEnd.length > 0 && !isOpen) {
    // An empty key is treated as 0x00. Every range end except the open end is greater than 0x00, so
    // such a range is never empty.
    const isEmpty = key.length > 0 && compareBytes(key, rangeEnd) >= 0;
    if (isEmpty) return RANGE_IS_EMPTY;
  }
  return null;
}
