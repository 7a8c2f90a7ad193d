/** Finds the commits of a bbolt file that may be corrupt. bbolt keeps the meta pages of the last two. */

import { CorruptionError } from "@kvorum/base";
import { readUint64 as readCounter } from "../backend/buckets.ts";
import type { ReadableFile } from "../backend/lmdb-format.ts";
import { metaKeys } from "../backend/meta-keys.ts";
import { decodeMeta, META_BYTES, type Meta, PageFlag, readUint64 } from "../bbolt/page.ts";
import { BboltReader } from "../bbolt/reader.ts";
import { guessPageBytes } from "./readable-records.ts";
import { PAGE_SIZES, readOrZeros } from "./store-commits.ts";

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
  return new BboltReader({ path: file.path, sizeBytes: () => Infinity, read }, commit);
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

/** Whether the page with this ID starts with its own header, and has one of the flags. */
export function startsPage(
  file: ReadableFile,
  pageBytes: number,
  id: number,
  flags: number,
): boolean {
  const header = readOrZeros(file, id * pageBytes, 10);
  return readUint64(header, 0) === id && (header[8]! & flags) !== 0;
}

/**
 * Searches all pages for the directory of buckets that has the highest consistent index. It replaces
 * a commit if no meta page leads to one. Yields the completed fraction.
 */
export function* searchBboltRoot(file: ReadableFile): Generator<number, Meta | null> {
  const pageBytes = guessPageBytes(file);
  const highWaterMark = Math.floor(file.sizeBytes() / pageBytes);
  let best: { commit: Meta; index: number } | null = null;
  for (let rootId = 2; rootId < highWaterMark; rootId++) {
    yield rootId / highWaterMark;
    if (!startsPage(file, pageBytes, rootId, PageFlag.leaf)) continue;
    const commit = { pageBytes, rootId, highWaterMark, freelistId: null, txid: 0 };
    const reader = tolerantReader(file, commit);
    const value = unlessCorrupt(() => {
      const meta = reader.bucket("meta");
      return meta && reader.get(meta, metaKeys.consistentIndex);
    });
    const index = value?.length === 8 ? readCounter(value, 0) : 0;
    if (index > (best?.index ?? 0)) best = { commit, index };
  }
  return best?.commit ?? null;
}
