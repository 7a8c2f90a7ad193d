/**
 * Finds an intact commit in a store's file. LMDB keeps the last two commits, so the earlier one often
 * survives a lost or corrupt write of the later one.
 */

import type { CorruptionError } from "@kvorum/base";
import { readLmdbFile } from "../backend/lmdb-file.ts";
import {
  isMetaPage,
  type LmdbMeta,
  metaPageBytes,
  metaPagesCount,
  metaTransactionId,
  type ReadableFile,
} from "../backend/lmdb-format.ts";
import { verifyLmdbFile } from "../backend/lmdb-verifier.ts";
import { findStaleRoots } from "../backend/stale-roots.ts";
import { corruptionOf } from "../errors.ts";
import { VERIFY_SLICE_BYTES } from "../limits.ts";

export const PAGE_SIZES: readonly number[] = [4096, 8192, 16_384, 32_768, 65_536];

export interface StoreVerification {
  /** Null if a member can use the file as it is. */
  readonly corruption: CorruptionError | null;
  /** The file as of its newest intact commit, or null if there is none. */
  readonly intact: ReadableFile | null;
}

/** Verifies all pages and records. Yields the completed fraction of the current attempt. */
export function* findIntactCommit(file: ReadableFile): Generator<number, StoreVerification> {
  const corruption = yield* findCorruption(file);
  if (corruption === null) return { corruption, intact: file };
  for (const commit of readCommits(file)) {
    const intact = readLmdbFile(file, commit);
    // The view hides the other meta page, which this check needs.
    if (staleBuckets(file, commit).length > 0) continue;
    if ((yield* findCorruption(intact)) === null) return { corruption, intact };
  }
  return { corruption, intact: null };
}

/** Returns the buckets whose root page is older than the commit. Null is their directory. */
export function staleBuckets(file: ReadableFile, commit: LmdbMeta): (string | null)[] {
  const tolerant: ReadableFile = {
    path: file.path,
    sizeBytes: () => file.sizeBytes(),
    read: (offset, length) => readOrZeros(file, offset, length),
  };
  return findStaleRoots(tolerant, commit).map(({ bucket }) => bucket);
}

/** Returns the commits whose meta pages are readable, newest first. */
export function readCommits(file: ReadableFile): LmdbMeta[] {
  const commits: LmdbMeta[] = [];
  for (const pageBytes of PAGE_SIZES) {
    for (const offset of [0, pageBytes]) {
      const page = readOrZeros(file, offset, pageBytes);
      if (!isMetaPage(page) || metaPageBytes(page) !== pageBytes) continue;
      commits.push({
        page,
        offset,
        pageBytes,
        pagesCount: metaPagesCount(page),
        transactionId: metaTransactionId(page),
      });
    }
  }
  // See `readMeta` for equal IDs.
  const misplaced = ({ transactionId, offset, pageBytes }: LmdbMeta) =>
    (transactionId + offset / pageBytes) % 2;
  return commits.sort((a, b) => b.transactionId - a.transactionId || misplaced(a) - misplaced(b));
}

/** Returns zeros in place of bytes that are unreadable or past the end of the file. */
export function readOrZeros(file: ReadableFile, offset: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  try {
    if (offset < file.sizeBytes()) bytes.set(file.read(offset, length, bytes));
  } catch (error) {
    if (corruptionOf(error) === null) throw error;
  }
  return bytes;
}

function* findCorruption(file: ReadableFile): Generator<number, CorruptionError | null> {
  const slicesCount = file.sizeBytes() / VERIFY_SLICE_BYTES;
  let done = 0;
  try {
    for (const _ of verifyLmdbFile(file, "data")) yield ++done / slicesCount;
    return null;
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return corruption;
  }
}
