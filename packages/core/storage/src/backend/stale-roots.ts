/**
 * Detects a root page that has kept its earlier contents because the disk lost a write. Such a page has
 * valid checksums. In bucket `meta`, it takes the applied index back, so that entries are applied twice.
 *
 * LMDB never changes a committed page, and records in each page the transaction that wrote it. A root
 * that the previous commit does not have must therefore come from the last transaction.
 */

import { bytesToLatin1 } from "@kvorum/base";
import {
  directoryTree,
  isPacked,
  LEAF_PAGE,
  type LmdbMeta,
  metaTransactionId,
  NODE_HEADER_BYTES,
  nodeKeyEnd,
  nodeOffset,
  nodesCount,
  PAGE_HEADER_BYTES,
  pageKind,
  pageNumber,
  pageTransactionId,
  type ReadableFile,
  rootPage,
  TREE_BYTES,
  treeDepth,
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
  const otherId = other.length === pageBytes ? metaTransactionId(other) : -1;
  // A received snapshot has the same commit in both meta pages.
  if (otherId === transactionId) return [];
  const directory = readDirectory(file, commit.page);
  const { roots } = directory;
  const previous = otherId === transactionId - 1 ? readDirectory(file, other) : null;
  if (previous?.transactionId === otherId) {
    const isOlder = directory.transactionId >= 0 && directory.transactionId < otherId;
    if (isOlder) return [{ bucket: null, page: rootPage(directoryTree(commit.page)) }];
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
  const page = rootPage(directoryTree(commit.page));
  return isStale ? { bucket: null, page } : undefined;
}

/** The directory of buckets fits in one page. A corrupt page yields no roots. */
function readDirectory(file: ReadableFile, meta: Uint8Array) {
  const pageBytes = meta.length;
  const load = (tree: Uint8Array, length: number): Uint8Array | null => {
    const number = rootPage(tree);
    if ((number + 1) * pageBytes > file.sizeBytes()) return null;
    const page = file.read(number * pageBytes, length, new Uint8Array(length));
    return pageNumber(page, 0) === number ? page : null;
  };
  const roots = new Map<string, Root>();
  const page = load(directoryTree(meta), pageBytes);
  const isValid = page !== null && pageKind(page, 0) === LEAF_PAGE && isPacked(page, 0, pageBytes);
  for (let node = 0; isValid && node < nodesCount(page, 0); node++) {
    const at = nodeOffset(page, 0, node);
    const start = nodeKeyEnd(page, at);
    const tree = page.subarray(start, start + TREE_BYTES);
    const header = tree.length === TREE_BYTES ? load(tree, PAGE_HEADER_BYTES) : null;
    if (header === null) continue;
    roots.set(bytesToLatin1(page, at + NODE_HEADER_BYTES, start - 1), {
      page: rootPage(tree),
      depth: treeDepth(tree),
      transactionId: pageTransactionId(header, 0),
    });
  }
  const writtenId = page === null ? -1 : pageTransactionId(page, 0);
  // An older page at this position says nothing about that commit.
  return { roots, transactionId: isValid || writtenId > metaTransactionId(meta) ? writtenId : -1 };
}
