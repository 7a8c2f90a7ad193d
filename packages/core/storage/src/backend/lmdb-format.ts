/**
 * The on-disk format of an LMDB file, for code that reads or writes it without LMDB. All integers are
 * little-endian. The page size is that of the host that created the file. Other modules use the
 * accessors below, and contain no offsets.
 *
 * ```
 * page      0 u64 page number | 8 u64 transaction id | 18 u16 kind | 20 u16 twice the node count
 *           22 u16 offset of the lowest node | 24 u16[] node offsets, counted from byte 24
 * overflow  like a page up to byte 20 | 20 u32 page count | 24 the value
 * meta      like a page up to byte 24 | 24 u32 magic | 28 u32 version | 48 tree: free list
 *           96 tree: directory of buckets | 144 u64 last page | 152 u64 transaction id
 * tree      0 u32 page size (free list only) | 4 u16 flags | 6 u16 depth | 8 u64 branch pages
 *           16 u64 leaf pages | 24 u64 overflow pages | 32 u64 record count | 40 u64 root page
 * leaf node    0 u32 value length | 4 u16 flags | 6 u16 key length | 8 key, then value
 *              a large value is replaced by: 0 u64 overflow page | 8 u64 transaction id | 16 u64 page count
 * branch node  0 u48 child page | 6 u16 key length | 8 lowest key of the child
 * ```
 */

import { CorruptionError } from "@kvorum/base";
import { putUint32, putUint64, readUint16, readUint32, readUint64 } from "../bbolt/page.ts";
import type { OpenFile } from "../file-system.ts";

export const PAGE_HEADER_BYTES = 24;
export const NODE_HEADER_BYTES = 8;
export const NODE_OFFSET_BYTES = 2;
export const TREE_BYTES = 48;
export const OVERFLOW_REFERENCE_BYTES = 24;
export const MAX_DEPTH = 32;

/** Page kinds. */
export const BRANCH_PAGE = 0x01;
export const LEAF_PAGE = 0x02;
export const OVERFLOW_PAGE = 0x04;
const META_PAGE = 0x08;

/** Flags of a leaf node. */
export const LARGE_VALUE = 0x01;
export const SUBTREE = 0x02;

/** Offsets of the two trees in a meta page. */
export const FREE_LIST_OFFSET = 48;
export const DIRECTORY_OFFSET = 96;

/** The name of the `key` bucket in LMDB's directory of databases, where names are NUL-terminated. */
export const REVISIONS_TREE_NAME: Uint8Array = Buffer.from("key\0");

const META_BYTES = 160;
const MAGIC = 0xbeefc0de;
const VERSION = 2;

/** The subset of `OpenFile` that is needed for reading. */
export type ReadableFile = Pick<OpenFile, "path" | "sizeBytes" | "read">;

/** The meta page of the last commit. */
export interface LmdbMeta {
  readonly page: Uint8Array;
  readonly offset: number;
  readonly pageBytes: number;
  /**
   * The number of allocated pages. The file can be shorter, because free pages at the end may never
   * have been written.
   */
  readonly pagesCount: number;
  readonly transactionId: number;
}

/** @throws CorruptionError if either meta page is invalid; StorageError */
export function readMeta(file: ReadableFile): LmdbMeta {
  const transactionIdAt = (offset: number): number => {
    const page = file.read(offset, META_BYTES);
    if (!isMetaPage(page)) throw storeCorruption(file.path, "not a meta page", offset);
    return metaTransactionId(page);
  };
  const firstId = transactionIdAt(0);
  const pageBytes = metaPageBytes(file.read(0, META_BYTES));
  if ((pageBytes & (pageBytes - 1)) !== 0 || pageBytes < 512 || pageBytes > 65_536) {
    throw storeCorruption(file.path, `page size ${pageBytes}`, FREE_LIST_OFFSET);
  }
  const secondId = transactionIdAt(pageBytes);
  // A received snapshot has the same ID in both pages. LMDB then reads the page that belongs to that
  // ID, and a failed commit can leave new roots under the old ID in the other one.
  const isSecond = secondId === firstId ? firstId % 2 === 1 : secondId > firstId;
  const offset = isSecond ? pageBytes : 0;
  const page = file.read(offset, pageBytes);
  const transactionId = metaTransactionId(page);
  const pagesCount = metaPagesCount(page);
  // Commits alternate between the two meta pages, and LMDB relies on this to find the last commit.
  const isInItsPage = transactionId % 2 === offset / pageBytes;
  if (!isInItsPage || metaPageBytes(page) !== pageBytes) {
    throw storeCorruption(file.path, "the meta pages do not match", offset);
  }
  return { page, offset, pageBytes, pagesCount, transactionId };
}

export function isMetaPage(page: Uint8Array): boolean {
  return (
    page.length >= META_BYTES &&
    (pageKind(page, 0) & META_PAGE) !== 0 &&
    readUint32(page, 24) === MAGIC &&
    (readUint32(page, 28) & 0xffff) === VERSION
  );
}

export const metaPageBytes = (meta: Uint8Array): number => readUint32(meta, FREE_LIST_OFFSET);
export const metaPagesCount = (meta: Uint8Array): number => readUint64(meta, 144) + 1;
export const metaTransactionId = (meta: Uint8Array): number => readUint64(meta, 152);
export const freeListTree = (meta: Uint8Array): Uint8Array => meta.subarray(FREE_LIST_OFFSET);
export const directoryTree = (meta: Uint8Array): Uint8Array => meta.subarray(DIRECTORY_OFFSET);

export const treeFlags = (tree: Uint8Array): number => readUint16(tree, 4);
export const treeDepth = (tree: Uint8Array): number => readUint16(tree, 6);
export const treeRecordsCount = (tree: Uint8Array): number => readUint64(tree, 32);
export const rootPage = (tree: Uint8Array): number => readUint64(tree, 40);
export const hasRoot = (tree: Uint8Array): boolean =>
  tree.subarray(40, TREE_BYTES).some((byte) => byte !== 0xff);

// The fields of the page at `bytes[start...]`.

export const pageNumber = (bytes: Uint8Array, start: number): number => readUint64(bytes, start);
export const pageTransactionId = (bytes: Uint8Array, start: number): number =>
  readUint64(bytes, start + 8);
export const pageKind = (bytes: Uint8Array, start: number): number => readUint16(bytes, start + 18);
export const nodesCount = (bytes: Uint8Array, start: number): number =>
  readUint16(bytes, start + 20) >>> 1;
/** Offset of the lowest node, counted from the start of the page. */
export const nodesStart = (bytes: Uint8Array, start: number): number =>
  PAGE_HEADER_BYTES + readUint16(bytes, start + 22);
export const overflowPagesCount = (bytes: Uint8Array, start: number): number =>
  readUint32(bytes, start + 20);

export function isPage(bytes: Uint8Array, start: number, page: number, kind: number): boolean {
  return pageNumber(bytes, start) === page && pageKind(bytes, start) === kind;
}

/** Whether a branch or leaf page has nodes, and both they and their offsets fit in the page. */
export function hasValidBounds(bytes: Uint8Array, start: number, pageBytes: number): boolean {
  const tableBytes = readUint16(bytes, start + 20);
  const lowest = nodesStart(bytes, start);
  if (tableBytes === 0 || tableBytes % 2 !== 0 || lowest % 2 !== 0) return false;
  return PAGE_HEADER_BYTES + tableBytes <= lowest && lowest <= pageBytes;
}

/** Offset of a node in `bytes`, given the offset of its page. */
export function nodeOffset(bytes: Uint8Array, pageStart: number, node: number): number {
  const nodes = pageStart + PAGE_HEADER_BYTES;
  return nodes + readUint16(bytes, nodes + 2 * node);
}

// The fields of the node at `bytes[at...]`.

export const nodeValueBytes = (bytes: Uint8Array, at: number): number => readUint32(bytes, at);
export const nodeFlags = (bytes: Uint8Array, at: number): number => readUint16(bytes, at + 4);
export const hasLargeValue = (bytes: Uint8Array, at: number): boolean =>
  (nodeFlags(bytes, at) & LARGE_VALUE) !== 0;
export const nodeKeyBytes = (bytes: Uint8Array, at: number): number => readUint16(bytes, at + 6);
/** Offset after the key, at which a leaf node has its value or its reference to a large value. */
export const nodeKeyEnd = (bytes: Uint8Array, at: number): number =>
  at + NODE_HEADER_BYTES + nodeKeyBytes(bytes, at);
/** The page that a branch node points to. */
export const childPage = (bytes: Uint8Array, at: number): number =>
  readUint16(bytes, at + 4) * 0x1_0000_0000 + readUint32(bytes, at);

/** Returns a view of a node's key, given the offset of its page. */
export function keyAt(bytes: Uint8Array, pageStart: number, node: number): Uint8Array {
  const at = nodeOffset(bytes, pageStart, node);
  return bytes.subarray(at + NODE_HEADER_BYTES, nodeKeyEnd(bytes, at));
}

export function childOf(branch: Uint8Array, node: number): number {
  return childPage(branch, nodeOffset(branch, 0, node));
}

// The fields of the reference to a large value at `bytes[at...]`.

export const referencedPage = (bytes: Uint8Array, at: number): number => readUint64(bytes, at);
export const referencedTransactionId = (bytes: Uint8Array, at: number): number =>
  readUint64(bytes, at + 8);
export const referencedPagesCount = (bytes: Uint8Array, at: number): number =>
  readUint64(bytes, at + 16);

/** @param word - the last 32 bits of the header: `boundsOf` for a tree page, or an overflow's page count. */
export function writePageHeader(
  page: Uint8Array,
  header: { number: number; transactionId: number; kind: number; word: number },
): void {
  putUint64(page, 0, header.number);
  putUint64(page, 8, header.transactionId);
  putUint32(page, 16, header.kind << 16);
  putUint32(page, 20, header.word);
}

/** Encodes a page's node count and the offset of its lowest node. */
export const boundsOf = (count: number, lowest: number): number =>
  (NODE_OFFSET_BYTES * count) | ((lowest - PAGE_HEADER_BYTES) << 16);

export function writeNodeOffset(page: Uint8Array, node: number, at: number): void {
  page[PAGE_HEADER_BYTES + NODE_OFFSET_BYTES * node] = at - PAGE_HEADER_BYTES;
  page[PAGE_HEADER_BYTES + NODE_OFFSET_BYTES * node + 1] = (at - PAGE_HEADER_BYTES) >>> 8;
}

export function writeLeafNode(
  page: Uint8Array,
  at: number,
  keyBytes: number,
  valueBytes: number,
  flags: number,
): void {
  putUint32(page, at, valueBytes);
  putUint32(page, at + 4, flags | (keyBytes << 16));
}

export function writeBranchNode(
  page: Uint8Array,
  at: number,
  keyBytes: number,
  child: number,
): void {
  writeLeafNode(page, at, keyBytes, child >>> 0, Math.floor(child / 0x1_0000_0000));
}

export function writeReference(
  page: Uint8Array,
  at: number,
  reference: { number: number; transactionId: number; count: number },
): void {
  putUint64(page, at, reference.number);
  putUint64(page, at + 8, reference.transactionId);
  putUint64(page, at + 16, reference.count);
}

export function writeTree(
  tree: Uint8Array,
  fields: Record<"depth" | "branches" | "leaves" | "overflows" | "records" | "root", number>,
): void {
  tree[6] = fields.depth;
  putUint64(tree, 8, fields.branches);
  putUint64(tree, 16, fields.leaves);
  putUint64(tree, 24, fields.overflows);
  putUint64(tree, 32, fields.records);
  putUint64(tree, 40, fields.root);
}

export const writeMetaPagesCount = (meta: Uint8Array, count: number): void =>
  putUint64(meta, 144, count - 1);

export function storeCorruption(file: string, what: string, offset: number): CorruptionError {
  return new CorruptionError(`the store is corrupt: ${what}`, { file, offset });
}

/**
 * Whether the nodes of the page at `start` cover its used space exactly. LMDB leaves no gaps between
 * nodes, so a corrupt node count, offset or length fails this check, although pages have no checksum.
 */
export function isPacked(bytes: Uint8Array, start: number, pageBytes: number): boolean {
  if (!hasValidBounds(bytes, start, pageBytes)) return false;
  const isLeaf = pageKind(bytes, start) === LEAF_PAGE;
  const lowest = nodesStart(bytes, start);
  // The sum telescopes if each node ends where another starts. Unlike a sum of sizes, it also
  // detects an offset that points to another node of the same size.
  let sum = 0;
  for (let node = 0, count = nodesCount(bytes, start); node < count; node++) {
    const at = nodeOffset(bytes, start, node);
    let size = NODE_HEADER_BYTES + nodeKeyBytes(bytes, at);
    if (isLeaf)
      size += hasLargeValue(bytes, at) ? OVERFLOW_REFERENCE_BYTES : nodeValueBytes(bytes, at);
    const from = at - start;
    const to = from + size + (size & 1);
    sum += to * to - from * from;
  }
  return sum === pageBytes * pageBytes - lowest * lowest;
}
