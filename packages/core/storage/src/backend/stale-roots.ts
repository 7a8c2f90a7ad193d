/**
 * Detects a root page that has kept its earlier contents because the disk lost a write. Such a page has
 * valid checksums. In bucket `meta`, it takes the applied index back, so that entries are applied twice.
 *
 * LMDB never changes a committed page, and records in each page the transaction that wrote it. A root
 * that the previous commit does not have must therefore come from the last transaction.
 */

import { bytesToLatin1 } from "@kvorum/base";
import { readUint16, readUint64 } from "../bbolt/page.ts";
import {
  DIRECTORY_OFFSET,
  isPacked,
  LEAF_PAGE,
  type LmdbMeta,
  NODE_HEADER_BYTES,
  nodeOffset,
  type ReadableFile,
  TREE_BYTES,
} from "./lmdb-format.ts";

export interface StaleRoot {
  /** Null for the directory of buckets. */
  readonly bucket: string | null;
  readonly page: number;
}

/** A page's number, and the transaction in its header. */
interface Root {
  readonly page: number;
  readonly depth: number;
  readonly transactionId: number;
}

/**
 * @param file - must have both meta pages as they are on disk.
 * @param commit - either of them.
 */
export function findStaleRoots(file: ReadableFile, commit: LmdbMeta): StaleRoot[] {
  const { pageBytes, transactionId } = commit;
  const other = file.read(pageBytes - commit.offset, pageBytes, new Uint8Array(pageBytes));
  const otherId = other.length === pageBytes ? readUint64(other, 152) : -1;
  // A received snapshot has the same commit in both meta pages.
  if (otherId === transactionId) return [];
  const directory = readDirectory(file, commit.page);
  const { roots } = directory;
  const previous = otherId === transactionId - 1 ? readDirectory(file, other) : null;
  if (previous?.transactionId === otherId) {
    const isOlder = directory.transactionId >= 0 && directory.transactionId < otherId;
    if (isOlder) return [{ bucket: null, page: readUint64(commit.page, DIRECTORY_OFFSET + 40) }];
    return [...roots].flatMap(([bucket, { page, depth, transactionId: writtenId }]) => {
      const before = previous.roots.get(bucket);
      // A tree that shrinks gets an existing page as its root.
      const isNew = before === undefined || (before.page !== page && before.depth <= depth);
      return isNew && writtenId < transactionId ? { bucket, page } : [];
    });
  }
  // A commit that failed or was interrupted has replaced the previous one.
  if (previous !== null && previous.transactionId > transactionId) return [];
  // The previous commit is lost too, so nothing explains keys that are newer than the applied index.
  const [meta, keys] = [roots.get("meta"), roots.get("key")];
  const isOlder = meta && keys && meta.transactionId < keys.transactionId;
  return isOlder ? [{ bucket: "meta", page: meta.page }] : [];
}

/**
 * Returns the directory of buckets if it is older than a root that it lists. A commit that writes a root
 * also writes the directory, so that directory is stale, and the root's page has been reused. Unlike
 * `findStaleRoots`, this needs no previous commit.
 */
export function findStaleDirectory(file: ReadableFile, commit: LmdbMeta): StaleRoot | undefined {
  const { roots, transactionId } = readDirectory(file, commit.page);
  const isStale = [...roots.values()].some((root) => root.transactionId > transactionId);
  const page = readUint64(commit.page, DIRECTORY_OFFSET + 40);
  return isStale ? { bucket: null, page } : undefined;
}

/** The directory of buckets fits in one page. A corrupt page yields no roots. */
function readDirectory(file: ReadableFile, meta: Uint8Array) {
  const pageBytes = meta.length;
  const load = (tree: Uint8Array, length: number): Uint8Array | null => {
    const number = readUint64(tree, 40);
    if ((number + 1) * pageBytes > file.sizeBytes()) return null;
    const page = file.read(number * pageBytes, length, new Uint8Array(length));
    return readUint64(page, 0) === number ? page : null;
  };
  const roots = new Map<string, Root>();
  const page = load(meta.subarray(DIRECTORY_OFFSET), pageBytes);
  const isValid =
    page !== null && readUint16(page, 18) === LEAF_PAGE && isPacked(page, 0, pageBytes);
  for (let node = 0; isValid && node < readUint16(page, 20) / 2; node++) {
    const at = nodeOffset(page, 0, node);
    const start = at + NODE_HEADER_BYTES + readUint16(page, at + 6);
    const tree = page.subarray(start, start + TREE_BYTES);
    const header = tree.length === TREE_BYTES ? load(tree, 16) : null;
    if (header === null) continue;
    roots.set(bytesToLatin1(page, at + NODE_HEADER_BYTES, start - 1), {
      page: readUint64(tree, 40),
      depth: readUint16(tree, 6),
      transactionId: readUint64(header, 8),
    });
  }
  const writtenId = page === null ? -1 : readUint64(page, 8);
  // An older page at this position says nothing about that commit.
  return { roots, transactionId: isValid || writtenId > readUint64(meta, 152) ? writtenId : -1 };
}
