/** Finds the commits of a bbolt file that may be corrupt. bbolt keeps the meta pages of the last two. */

import { CorruptionError } from "@kvorum/base";
import { readUint64 as readCounter } from "../backend/buckets.ts";
import type { ReadableFile } from "../backend/lmdb-format.ts";
import { metaKeys } from "../backend/meta-keys.ts";
import { decodeMeta, META_BYTES, type Meta, PageFlag, readUint64 } from "../bbolt/page.ts";
import { BboltReader } from "../bbolt/reader.ts";
import { guessPageBytes } from "./readable-records.ts";
import { PAGE_SIZES, readOrZeros } from "./store-commits.ts";

const PAGE_FLAGS: readonly number[] = Object.values(PageFlag);

/** Returns the valid meta pages, newest first. */
export function readBboltCommits(file: ReadableFile): Meta[] {
  const commits: Meta[] = [];
  for (const offset of [0, ...PAGE_SIZES]) {
    const meta = decodeMeta(readOrZeros(file, offset, META_BYTES));
    if (typeof meta === "string" || (offset > 0 && meta.pageBytes !== offset)) continue;
    if (meta.rootId >= 2 && meta.rootId < meta.highWaterMark) commits.push(meta);
  }
  return commits.sort((a, b) => b.txid - a.txid);
}

/** A reader for which missing and unreadable pages hold zeros. */
export function tolerantReader(file: ReadableFile, commit: Meta): BboltReader {
  const read = (offset: number, length: number) => readOrZeros(file, offset, length);
  const tolerant = { path: file.path, sizeBytes: () => Infinity, read };
  // One unreadable page would turn all pages that are read with it into zeros.
  return new BboltReader(tolerant, commit, { readsAhead: false });
}

/** Returns null if `read` finds corruption. */
export function unlessCorrupt<Result>(read: () => Result): Result | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptionError) return null;
    throw error;
  }
}

/** Whether the bytes start with the header of the page with this ID, and it has one of the flags. */
export function startsPage(header: Uint8Array, id: number, flags: number): boolean {
  return (
    readUint64(header, 0) === id &&
    header[9] === 0 &&
    (header[8]! & flags) !== 0 &&
    PAGE_FLAGS.includes(header[8]!)
  );
}

/** Replaces a meta page. Every page of the file is within its bounds. */
export function commitAt(file: ReadableFile, pageBytes: number, rootId: number): Meta {
  const highWaterMark = Math.max(rootId + 1, Math.floor(file.sizeBytes() / pageBytes));
  return { pageBytes, rootId, highWaterMark, freelistId: null, txid: 0 };
}

/**
 * Searches all pages for directories of buckets, which every commit writes to a new page. Returns them
 * with their consistent indexes, highest first. Yields the completed fraction.
 */
export function* searchBboltRoots(
  file: ReadableFile,
): Generator<number, { commit: Meta; index: number }[]> {
  const pageBytes = readBboltCommits(file)[0]?.pageBytes ?? guessPageBytes(file);
  const pagesCount = Math.floor(file.sizeBytes() / pageBytes);
  const roots: { commit: Meta; index: number }[] = [];
  for (let rootId = 2; rootId < pagesCount; rootId++) {
    yield rootId / pagesCount;
    if (!startsPage(readOrZeros(file, rootId * pageBytes, 10), rootId, PageFlag.leaf)) continue;
    const commit = commitAt(file, pageBytes, rootId);
    const reader = tolerantReader(file, commit);
    const value = unlessCorrupt(() => {
      const meta = reader.bucket("meta");
      return meta && reader.get(meta, metaKeys.consistentIndex);
    });
    const index = value?.length === 8 ? readCounter(value, 0) : 0;
    if (index > 0) roots.push({ commit, index });
  }
  return roots.sort((a, b) => b.index - a.index);
}
