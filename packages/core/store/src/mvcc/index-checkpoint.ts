/**
 * Checkpoints the key index to bucket `kvorum`, so that opening a large store reads a few hundred
 * pages instead of every record. The checkpoint is only a cache: if it is missing, stale, corrupt
 * or of another version, the index is rebuilt from the records.
 *
 * The header is stored under `index`. All integers are big-endian:
 *
 *   0: "KVIX"   4: format version (u32) = 2   8: revision (u64)   16: keys (u64)   24: pages (u32)
 *   28: slot (u32), 0 or 1   32: CRC-32C of bytes 0..31 (u32)
 *
 * Pages are stored under `index/<slot>` + page number (u32). A page holds keys in order, each as an
 * entry of varints:
 *
 *   shared   length of the prefix shared with the previous key in the page
 *   length   length of the suffix, followed by the suffix
 *   flags    1: has older revisions   2: has a lease   4: sub revision is not 0   8: continued
 *   [older   count, then for each, oldest first: main, sub * 2 + tombstone]
 *   main, [sub], version (0: tombstone)
 *   [main - create_revision, and the CRC-32C of the record (u32), if version > 0], [lease]
 *
 * The page ends with the CRC-32C of its contents (u32). Its seed is the format version, because an
 * interrupted checkpoint of another release can leave its pages under this header. A continued key
 * has too many older revisions for one step. They follow in dedicated pages, newest first, each
 * holding the key again, flags, the count, and the revisions as above.
 *
 * Writing is incremental and the store keeps changing between steps, so a key's entry reflects the
 * time its page was written. This is safe because loading replays the records from the header's
 * revision, skipping what an entry already has. A compaction past that revision invalidates the
 * checkpoint. The two slots keep the old checkpoint intact until the new header is written.
 */

import {
  CorruptionError,
  type Crc32c,
  compareBytes,
  concatBytes,
  copyBytes,
  EMPTY_BYTES,
  readUint32,
  utf8ToBytes,
  writeUint32,
} from "@kvorum/base";
import { DecodeError, Reader, writeCounter, writePair } from "@kvorum/proto";
import type { Backend, BucketName } from "../backend-port.ts";
import { KeyIndex } from "./key-index.ts";
import { CHECKPOINT_PAGE_BYTES, KEYS_AHEAD } from "./limits.ts";
import { decodeUint64, encodeUint64 } from "./revision-key.ts";

const HEADER_KEY = utf8ToBytes("index");
const MAGIC = 0x4b564958;
const FORMAT_VERSION = 2;
const HEADER_BYTES = 36;
const HAS_HISTORY = 1;
const HAS_LEASE = 2;
const HAS_SUB = 4;
const IS_CONTINUED = 8;
/** Maximum size of an entry, excluding its key and older revisions. */
const ENTRY_OVERHEAD_BYTES = 68;
/** Keys per step, which takes up to a millisecond. A page can hold many more. */
const STEP_KEYS = 1000;
/** Maximum encoded size of one older revision. */
const OLDER_REVISION_BYTES = 14;
/** Number of older revisions written per step. A step takes a few tenths of a millisecond. */
const OLDER_REVISIONS_AT_ONCE = 2048;

interface Header {
  readonly revision: number;
  readonly keysCount: number;
  readonly pagesCount: number;
  readonly slot: number;
}

/** The result of loading a checkpoint. */
export interface LoadedIndex {
  readonly index: KeyIndex;
  /** The index contains every change up to this revision, and may contain some later changes. */
  readonly revision: number;
}

/**
 * Incrementally writes an index checkpoint to the open batch. The caller may commit at any time,
 * because the previous checkpoint remains valid until the writes of the final step are committed.
 * Returns the revision that the checkpoint covers.
 */
export function* writeIndexCheckpoint(
  source: { index: KeyIndex; backend: Backend; readonly revision: number },
  crc32c: Crc32c,
): Generator<void, number> {
  const { index, backend, revision } = source;
  const former = readFormerHeader(backend, crc32c);
  const slot = former?.slot === 0 ? 1 : 0;
  yield* deleteAbandoned(backend, slot);
  if (former === null) yield* deleteAbandoned(backend, 1 - slot);
  const page = new PageWriter();
  const ids = new Int32Array(KEYS_AHEAD);
  let start: Uint8Array = EMPTY_BYTES;
  let pagesCount = 0;
  let keysCount = 0;
  for (let isDone = false; !isDone;) {
    const cursor = index.cursor({ start, end: null });
    const stepEnd = keysCount + STEP_KEYS;
    let next = -1;
    while (!isDone && next < 0) {
      const count = cursor.take(ids);
      isDone = count < KEYS_AHEAD;
      index.touchAll(ids, count);
      let i = 0;
      while (i < count && keysCount + i < stepEnd && !page.isFull) page.add(index, ids[i++]!);
      keysCount += i;
      if (i < count) next = ids[i]!;
    }
    if (next >= 0) {
      isDone = false;
      start = index.keyBytes(next);
    }
    if (page.isEmpty) break;
    if (isDone || page.isFull)
      backend.put("kvorum", pageKey(slot, pagesCount++), page.finish(crc32c));
    while (page.isInsideKey) {
      yield;
      page.resume(index);
      backend.put("kvorum", pageKey(slot, pagesCount++), page.finish(crc32c));
    }
    if (!isDone) yield;
  }
  backend.put(
    "kvorum",
    HEADER_KEY,
    encodeHeader({ revision, keysCount, pagesCount, slot }, crc32c),
  );
  for (let page = 0; page < (former?.pagesCount ?? 0); page++) {
    backend.delete("kvorum", pageKey(1 - slot, page));
  }
  return revision;
}

/**
 * Loads the index from the last checkpoint, omitting the revisions that a compaction at
 * `compactRevision` drops. Returns null if there is no usable checkpoint, for example because the
 * checkpoint is older than that compaction.
 * @throws CorruptionError if the backend finds that a checkpoint record is corrupt.
 */
export function* loadIndexCheckpoint(
  backend: Pick<Backend, "get" | "scan">,
  options: { crc32c: Crc32c; hashSeed: number; compactRevision: number },
): Generator<void, LoadedIndex | null> {
  const header = readHeader(backend, options.crc32c);
  // A compaction past the checkpoint may have removed keys together with their tombstones, leaving
  // no record that they were deleted.
  if (header === null || options.compactRevision > header.revision) return null;
  const index = new KeyIndex(options.hashSeed);
  const reader = new PageReader(index, options.compactRevision);
  for (let number = 0; number < header.pagesCount; number++) {
    const page = backend.get("kvorum", pageKey(header.slot, number));
    if (page === undefined || !reader.read(page, options.crc32c)) return null;
    yield;
  }
  const hasExtraPage = backend.get("kvorum", pageKey(header.slot, header.pagesCount)) !== undefined;
  if (hasExtraPage || reader.keysCount !== header.keysCount) return null;
  yield* index.finishLoading();
  return { index, revision: header.revision };
}

/**
 * The revisions of a key before (main, sub) that remain to be written. They start at history
 * position `place`, unless the history has been pruned in the meantime.
 */
interface UnwrittenHistory {
  readonly key: Uint8Array;
  readonly main: number;
  readonly sub: number;
  readonly place: number;
  readonly cuts: number;
}

class PageWriter {
  #bytes: Uint8Array = new Uint8Array(CHECKPOINT_PAGE_BYTES + 4096);
  #position = 0;
  /** The previously added key, and a buffer for the next one. */
  #previousKey: Uint8Array = new Uint8Array(1024);
  #previousBytes = 0;
  #key: Uint8Array = new Uint8Array(1024);
  readonly #olderMains: number[] = [];
  readonly #olderSubs: number[] = [];
  /** The key whose older revisions remain to be written. */
  #rest: UnwrittenHistory | null = null;

  get isEmpty(): boolean {
    return this.#position === 0;
  }

  get isFull(): boolean {
    return this.#position >= CHECKPOINT_PAGE_BYTES || this.isInsideKey;
  }

  /** Whether the next page continues the last key's older revisions. */
  get isInsideKey(): boolean {
    return this.#rest !== null;
  }

  add(index: KeyIndex, id: number): void {
    const keyBytes = index.keyBytesCount(id);
    if (keyBytes > this.#key.length) this.#key = new Uint8Array(2 * keyBytes);
    const key = this.#key;
    index.copyKey(id, key, 0);
    const previous = this.#previousKey;
    let shared = 0;
    const common = Math.min(keyBytes, this.#previousBytes);
    while (shared < common && key[shared] === previous[shared]) shared++;
    this.#key = previous;
    this.#previousKey = key;
    this.#previousBytes = keyBytes;
    const main = index.modRevision(id);
    const sub = index.modSub(id);
    const place = index.historyOf(id);
    if (place !== 0 && this.#collectHistory(index, place) !== 0) {
      this.#rest = { key: index.keyBytes(id), main, sub, place, cuts: index.historyCuts };
    }
    const olderCount = place === 0 || this.isInsideKey ? 0 : this.#olderMains.length;
    this.#reserve(keyBytes + ENTRY_OVERHEAD_BYTES + olderCount * OLDER_REVISION_BYTES);
    const bytes = this.#bytes;
    let position = writeCounter(bytes, this.#position, shared);
    position = writeCounter(bytes, position, keyBytes - shared);
    position = copyBytes(bytes, position, key, shared, keyBytes);
    const hasLease = (index.leaseLow(id) | index.leaseHigh(id)) !== 0;
    bytes[position++] =
      (olderCount > 0 ? HAS_HISTORY : 0) |
      (hasLease ? HAS_LEASE : 0) |
      (sub > 0 ? HAS_SUB : 0) |
      (this.isInsideKey ? IS_CONTINUED : 0);
    if (olderCount > 0) {
      position = writeCounter(bytes, position, olderCount);
      for (let i = olderCount - 1; i >= 0; i--) {
        position = writeCounter(bytes, position, this.#olderMains[i]!);
        position = writeCounter(bytes, position, this.#olderSubs[i]!);
      }
    }
    const version = index.version(id);
    position = writeCounter(bytes, position, main);
    if (sub > 0) position = writeCounter(bytes, position, sub);
    position = writeCounter(bytes, position, version);
    if (version > 0) {
      position = writeCounter(bytes, position, main - index.createRevision(id));
      position = writeUint32(bytes, position, index.checksum(id));
    }
    if (hasLease) position = writePair(bytes, position, index.leaseLow(id), index.leaseHigh(id));
    this.#position = position;
  }

  /**
   * Writes more of the last key's older revisions to an empty page. A compaction may have dropped
   * some of those revisions, or the whole key. That is harmless, because loading the checkpoint
   * would drop them too.
   */
  resume(index: KeyIndex): void {
    const { key } = this.#rest!;
    const place = this.#collectHistory(index, placeOf(index, this.#rest!));
    const count = this.#olderMains.length;
    const main = this.#olderMains[count - 1]!;
    const sub = this.#olderSubs[count - 1]! >>> 1;
    this.#rest = place === 0 ? null : { key, main, sub, place, cuts: index.historyCuts };
    this.#reserve(key.length + ENTRY_OVERHEAD_BYTES + count * OLDER_REVISION_BYTES);
    const bytes = this.#bytes;
    let position = writeCounter(bytes, this.#position, 0);
    position = writeCounter(bytes, position, key.length);
    position = copyBytes(bytes, position, key, 0, key.length);
    bytes[position++] = this.isInsideKey ? IS_CONTINUED : 0;
    position = writeCounter(bytes, position, count);
    for (let i = 0; i < count; i++) {
      position = writeCounter(bytes, position, this.#olderMains[i]!);
      position = writeCounter(bytes, position, this.#olderSubs[i]!);
    }
    this.#position = position;
  }

  /** Returns the finished page and starts a new one. */
  finish(crc32c: Crc32c): Uint8Array {
    const page = new Uint8Array(this.#position + 4);
    const content = this.#bytes.subarray(0, this.#position);
    page.set(content);
    writeUint32(page, this.#position, crc32c(content, FORMAT_VERSION));
    this.#position = 0;
    this.#previousBytes = 0;
    return page;
  }

  /**
   * Collects the older revisions to write in one step, newest first. Returns the next history
   * position, or 0 if no revisions remain.
   */
  #collectHistory(index: KeyIndex, place: number): number {
    this.#olderMains.length = 0;
    this.#olderSubs.length = 0;
    return index.visitHistory(place, OLDER_REVISIONS_AT_ONCE, (main, sub, isTombstone) => {
      this.#olderMains.push(main);
      this.#olderSubs.push(sub * 2 + (isTombstone ? 1 : 0));
    });
  }

  #reserve(count: number): void {
    const needed = this.#position + count;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(needed * 2);
    grown.set(this.#bytes.subarray(0, this.#position));
    this.#bytes = grown;
  }
}

function placeOf(index: KeyIndex, { key, main, sub, place, cuts }: UnwrittenHistory): number {
  if (cuts === index.historyCuts) return place;
  const id = index.find(key, 0, key.length);
  return id < 0 ? 0 : index.historyBefore(id, main, sub);
}

class PageReader {
  keysCount = 0;
  readonly #index: KeyIndex;
  readonly #compactRevision: number;
  readonly #reader = new Reader(EMPTY_BYTES);
  #end = 0;
  /** The last key added. The buffer is reused for the next key. */
  #key: Uint8Array = new Uint8Array(1024);
  #keyLength = 0;
  /**
   * `#openId` is the number of the last key if that key continues on the next page, and -1
   * otherwise. `#oldest` is the oldest history node loaded for that key so far.
   */
  #openId = -1;
  #oldest = 0;

  constructor(index: KeyIndex, compactRevision: number) {
    this.#index = index;
    this.#compactRevision = compactRevision;
  }

  /** Adds the keys of a page. Returns false if the page is corrupt. */
  read(page: Uint8Array, crc32c: Crc32c): boolean {
    this.#end = page.length - 4;
    if (this.#end < 0) return false;
    const checksum = crc32c(page.subarray(0, this.#end), FORMAT_VERSION);
    if (checksum !== readUint32(page, this.#end)) return false;
    this.#reader.reset(page, 0, this.#end);
    try {
      return this.#readKeys(page);
    } catch (error) {
      if (error instanceof DecodeError) return false;
      throw error;
    }
  }

  #readKeys(page: Uint8Array): boolean {
    let isFirst = true;
    while (this.#reader.position < this.#end) {
      const shared = this.#reader.int64();
      const restEnd = this.#reader.packedEnd();
      if (shared < 0 || shared > this.#keyLength) return false;
      const restStart = this.#reader.position;
      this.#reader.position = restEnd;
      // Detect pages from different writers: each page must continue where the previous one ended.
      if (isFirst && this.keysCount > 0) {
        const first = page.subarray(restStart, restEnd);
        const order = compareBytes(first, this.#key.subarray(0, this.#keyLength));
        if (this.#openId < 0 ? order <= 0 : order !== 0) return false;
        if (this.#openId >= 0) {
          this.#resume();
          continue;
        }
      } else if (this.#openId >= 0) return false;
      isFirst = false;
      this.#keyLength = shared + restEnd - restStart;
      this.#reserveKey(this.#keyLength);
      copyBytes(this.#key, shared, page, restStart, restEnd);
      this.#addKey(page, this.#keyLength);
    }
    return true;
  }

  #addKey(page: Uint8Array, keyLength: number): void {
    const index = this.#index;
    const id = index.append(this.#key, 0, keyLength);
    this.keysCount++;
    const flags = this.#reader.uint32();
    if ((flags & HAS_HISTORY) !== 0) {
      for (let left = this.#reader.int64(); left > 0; left--) {
        const main = this.#reader.int64();
        const sub = this.#reader.int64();
        // For older revisions, the index records only whether they are tombstones.
        index.set(id, main, sub >>> 1, 0, (sub & 1) === 0 ? 1 : 0, 0, 0);
      }
    }
    const main = this.#reader.int64();
    const sub = (flags & HAS_SUB) === 0 ? 0 : this.#reader.int64();
    const version = this.#reader.int64();
    let createRevision = 0;
    let checksum = 0;
    if (version > 0) {
      createRevision = main - this.#reader.int64();
      checksum = readUint32(page, this.#reader.position) | 0;
      this.#reader.position += 4;
    }
    let low = 0;
    let high = 0;
    if ((flags & HAS_LEASE) !== 0) {
      this.#reader.varint();
      low = this.#reader.low | 0;
      high = this.#reader.high | 0;
    }
    index.set(id, main, sub, createRevision, version, low, high, checksum);
    if ((flags & IS_CONTINUED) !== 0) {
      this.#openId = id;
      this.#oldest = 0;
    } else if (version === 0 || (flags & HAS_HISTORY) !== 0) index.prune(id, this.#compactRevision);
  }

  /** Adds more of the last key's older revisions. */
  #resume(): void {
    const id = this.#openId;
    const flags = this.#reader.uint32();
    for (let left = this.#reader.int64(); left > 0; left--) {
      const main = this.#reader.int64();
      const sub = this.#reader.int64();
      this.#oldest = this.#index.addOlder(id, this.#oldest, main, sub >>> 1, (sub & 1) !== 0);
    }
    if ((flags & IS_CONTINUED) !== 0) return;
    this.#openId = -1;
    this.#index.prune(id, this.#compactRevision);
  }

  #reserveKey(length: number): void {
    if (length <= this.#key.length) return;
    const grown = new Uint8Array(length * 2);
    grown.set(this.#key);
    this.#key = grown;
  }
}

function pageKey(slot: number, page: number): Uint8Array {
  const number = new Uint8Array(4);
  writeUint32(number, 0, page);
  return concatBytes([utf8ToBytes(`index/${slot}`), number]);
}

/**
 * Deletes the pages of a checkpoint that has no valid header. Yields after each page, because
 * scanning for a page's key also reads the whole page.
 */
function* deleteAbandoned(backend: Backend, slot: number): Generator<void, void> {
  const end = pageKey(slot, 0xffff_ffff);
  for (let start = pageKey(slot, 0); ;) {
    const key = firstKey(backend, { start, end });
    if (key === null) return;
    backend.delete("kvorum", key);
    start = concatBytes([key, Uint8Array.of(0)]);
    yield;
  }
}

/** Returns the first key in the range, even if its record is corrupt. */
function firstKey(
  backend: Backend,
  range: { start: Uint8Array; end: Uint8Array },
): Uint8Array | null {
  let first: Uint8Array | null = null;
  try {
    backend.scan("kvorum", range, (key) => {
      first = Uint8Array.from(key);
      return false;
    });
    return first;
  } catch (error) {
    const key = error instanceof CorruptionError ? error.key : null;
    const isInRange =
      key !== null && compareBytes(key, range.start) >= 0 && compareBytes(key, range.end) < 0;
    if (!isInRange) throw error;
    return key;
  }
}

/**
 * Reads the header that a new checkpoint will replace. A corrupt header is treated as missing, and
 * is later overwritten.
 */
function readFormerHeader(backend: Backend, crc32c: Crc32c): Header | null {
  try {
    return readHeader(backend, crc32c);
  } catch (error) {
    if (error instanceof CorruptionError) return null;
    throw error;
  }
}

function encodeHeader(header: Header, crc32c: Crc32c): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES);
  writeUint32(bytes, 0, MAGIC);
  writeUint32(bytes, 4, FORMAT_VERSION);
  bytes.set(encodeUint64(header.revision), 8);
  bytes.set(encodeUint64(header.keysCount), 16);
  writeUint32(bytes, 24, header.pagesCount);
  writeUint32(bytes, 28, header.slot);
  writeUint32(bytes, 32, crc32c(bytes.subarray(0, 32)));
  return bytes;
}

function readHeader(backend: Pick<Backend, "get">, crc32c: Crc32c): Header | null {
  const bytes = backend.get("kvorum", HEADER_KEY);
  if (bytes === undefined || bytes.length !== HEADER_BYTES) return null;
  const isOurs = readUint32(bytes, 0) === MAGIC && readUint32(bytes, 4) === FORMAT_VERSION;
  if (!isOurs || crc32c(bytes.subarray(0, 32)) !== readUint32(bytes, 32)) return null;
  return {
    revision: decodeUint64(bytes.subarray(8)),
    keysCount: decodeUint64(bytes.subarray(16)),
    pagesCount: readUint32(bytes, 24),
    slot: readUint32(bytes, 28),
  };
}

/** Whether a record belongs to a checkpoint, so that its corruption loses no data. */
export function isCheckpointRecord(bucket: BucketName, key: Uint8Array): boolean {
  return bucket === "kvorum" && HEADER_KEY.every((byte, i) => key[i] === byte);
}
