/**
 * Estimates the size of a transaction's response from the local store. It makes no call, because a
 * call would be audited and rate limited, and could write.
 */

import { MEDIUM_MESSAGE_BYTES, type ReplicaView } from "@kvorum/server/extension";
import type { Interval } from "../calls/ranges.ts";
import { ENTRY_OVERHEAD_BYTES, MAX_MEASURING_STEPS, RESERVED_PAGE_BYTES } from "../limits.ts";

export interface TransactionShape {
  /** The keys that the operations of all branches return. */
  readonly reads: readonly Interval[];
  /** The size of the request, because a transaction can read what it has written. */
  readonly bodyBytes: number;
  readonly writes: boolean;
}

/**
 * Returns the size of the body plus the entries that the transaction reads. It stops early and
 * returns RESERVED_PAGE_BYTES if the result is large or takes too long to find. Run it with `runSliced`.
 */
export function* measureTransaction(
  replica: Pick<ReplicaView, "keys" | "revision">,
  { reads, bodyBytes }: TransactionShape,
): Generator<void, number> {
  let bytes = bodyBytes;
  let steps = 0;
  const add = (key: string, valueBytes: number): null => {
    bytes += ENTRY_OVERHEAD_BYTES + key.length + valueBytes;
    return null;
  };
  for (const { start, end } of reads) {
    let from: Uint8Array | null = start;
    while (from !== null) {
      // Each step reads the latest revision, so a compaction cannot interrupt the job.
      const at = { revision: replica.revision, keysOnly: false };
      from = replica.keys.visitLive({ start: from, end }, at, add);
      if (bytes >= MEDIUM_MESSAGE_BYTES || ++steps > MAX_MEASURING_STEPS)
        return RESERVED_PAGE_BYTES;
      yield;
    }
  }
  return bytes;
}
