/** Verifies the records of an LMDB leaf page with one checksum call instead of one per record. */

import { CheckedCopies } from "./checked-copies.ts";
import {
  hasLargeValue,
  NODE_HEADER_BYTES,
  nodeKeyEnd,
  nodeOffset,
  nodeValueBytes,
} from "./lmdb-format.ts";
import { CHECKSUM_BYTES, readChecksum } from "./stored-value.ts";

/** Size of the page number in a reference to a large value, in bytes. */
const PAGE_NUMBER_BYTES = 8;

const checks = new CheckedCopies();

/**
 * Checks nodes `from..to` of the leaf at `bytes[start..end]`, except for values in overflow pages.
 * Returns "unverified" if a record is corrupt or has a long key. The caller must then check the
 * records individually.
 * @param seed - the bucket's checksum seed.
 */
export function checkLeaf(
  bytes: Uint8Array,
  leaf: { start: number; end: number; from: number; to: number; seed: number },
): "verified" | "unverified" | "malformed" {
  let isMalformed = false;
  let hasChecksums = true;
  // LMDB fills a page from its end. If the nodes are visited in reverse order, each record usually
  // starts where the previous record ends.
  for (let node = leaf.to - 1; node >= leaf.from && !isMalformed; node--) {
    const at = nodeOffset(bytes, leaf.start, node);
    const keyStart = at + NODE_HEADER_BYTES;
    const isLarge = hasLargeValue(bytes, at);
    const length = isLarge ? PAGE_NUMBER_BYTES : nodeValueBytes(bytes, at);
    const end = nodeKeyEnd(bytes, at) + length;
    if (end > leaf.end) isMalformed = true;
    else if (length < CHECKSUM_BYTES) hasChecksums = false;
    else if (!isLarge) {
      const contentEnd = end - CHECKSUM_BYTES;
      checks.add(bytes, keyStart, contentEnd, leaf.seed, readChecksum(bytes, contentEnd));
    }
  }
  const areRight = checks.areRight();
  if (isMalformed) return "malformed";
  return areRight && hasChecksums ? "verified" : "unverified";
}
