/**
 * Applies log entries with the member's own applier, without writing a file. Only the keys that the
 * entries touch are loaded, so memory use depends on the size of the log, not of the store.
 */

import { hashPassword } from "@kvorum/archive";
import { assert, bytesToLatin1, EMPTY_BYTES, equalBytes } from "@kvorum/base";
import type { StoreRecords } from "@kvorum/offline";
import { effectOf, singleKey, type Write } from "@kvorum/offline";
import { leasepb, mvccpb, type raftpb } from "@kvorum/proto";
import {
  type BucketName,
  bucketNames,
  fastCrc32c,
  MemoryBackend,
  metaKeys,
  readUint64,
  revisionKey,
  TOMBSTONE_KEY_BYTES,
} from "@kvorum/storage";
import { IntervalList, leaseKey, Store } from "@kvorum/store";
import { mainOf, type StoredRecord } from "./revisions.ts";

const MIN_LEASE_TTL_SECONDS = 2;
/** Higher than the sub revision of any real record. */
const LAST_SUB = 2 ** 31;
const YIELD_RECORDS = 1000;

export class MemoryReplay {
  /** The revision of the loaded record of each touched key, which may be a tombstone. */
  readonly loaded: ReadonlyMap<string, number>;
  readonly #backend: MemoryBackend;
  readonly #store: Store;

  /**
   * @param start.revision - later records are ignored. Infinity selects the store's revision.
   * @param start.redone - the earlier writes that the stored leases may lack, in order.
   * @param start.undone - the later writes that the stored leases may already include, in order.
   * @param start.dropsValues - set if only the revisions matter. Values are kept only for comparisons.
   */
  static *load(
    records: StoreRecords,
    writes: readonly Write[],
    start: {
      readonly revision: number;
      readonly redone?: readonly Write[];
      readonly undone?: readonly Write[];
      readonly dropsValues?: boolean;
    },
  ): Generator<number, MemoryReplay> {
    const compared = IntervalList.of(writes.flatMap((write) => write.compared));
    const kept = (value: Uint8Array) => (start.dropsValues ? withoutValue(value, compared) : value);
    const backend = new (class extends MemoryBackend {
      override putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array) {
        super.putRevision(main, sub, tombstone, kept(value));
      }
    })();
    for (const bucket of bucketNames) {
      if (bucket === "key" || bucket === "kvorum") continue;
      for (const { key, value } of records.read(bucket)) {
        if (!equalBytes(key, metaKeys.consistentIndex)) backend.put(bucket, key, value);
      }
    }
    const putLease = (ID: bigint, TTL: number) =>
      backend.put("lease", leaseKey(ID), leasepb.encodeLease({ ID, TTL }));
    for (const { granted, ttlSeconds, revoked } of start.redone ?? []) {
      if (granted !== null) putLease(granted, Math.max(MIN_LEASE_TTL_SECONDS, ttlSeconds));
      if (revoked !== null) backend.delete("lease", leaseKey(revoked));
    }
    for (const { granted, revoked } of start.undone?.toReversed() ?? []) {
      if (granted !== null) backend.delete("lease", leaseKey(granted));
      if (revoked !== null) putLease(revoked, MIN_LEASE_TTL_SECONDS);
    }
    const touched = yield* touchedKeys(records, writes);
    const latest = new Map<string, StoredRecord>();
    let [revision, count] = [0, 0];
    for (const record of records.read("key")) {
      if (++count % YIELD_RECORDS === 0) yield 0;
      if (mainOf(record) > start.revision) continue;
      revision = Math.max(revision, mainOf(record));
      const key = bytesToLatin1(mvccpb.decodeKeyValue(record.value).key);
      const known = latest.get(key);
      if (touched.contains(key) && (!known || Buffer.compare(known.key, record.key) < 0))
        latest.set(key, { key: record.key.slice(), value: Uint8Array.from(kept(record.value)) });
    }
    for (const record of [...latest.values()].sort((a, b) => Buffer.compare(a.key, b.key))) {
      const { key, value } = record;
      if (key.length !== TOMBSTONE_KEY_BYTES)
        backend.putRevision(mainOf(record), readUint64(key, 9), false, value);
    }
    // An empty record sets the revision, as in a revision bump.
    if (Number.isFinite(start.revision)) revision = start.revision;
    if (revision > 1) backend.putRevision(revision, LAST_SUB, false, EMPTY_BYTES);
    backend.commit();
    return new MemoryReplay(backend, latest);
  }

  private constructor(backend: MemoryBackend, latest: ReadonlyMap<string, StoredRecord>) {
    this.loaded = new Map([...latest].map(([key, record]) => [key, mainOf(record)]));
    this.#backend = backend;
    this.#store = Store.open({
      backend,
      crc32c: fastCrc32c,
      minLeaseTtlSeconds: MIN_LEASE_TTL_SECONDS,
      quotaBackendBytes: -1,
      passwordHasher: { hash: hashPassword },
    });
  }

  get revision(): number {
    return this.#store.revision;
  }

  /** Returns the revision records that the entry has created. */
  apply(entry: raftpb.Entry): StoredRecord[] {
    const main = this.revision + 1;
    const effect = effectOf(entry);
    const data = effect === null || effect === "v2" ? null : entry.Data;
    this.#store.apply({ index: entry.Index, term: entry.Term, type: 0, data }, { nowMs: 0 });
    this.#backend.commit();
    assert(this.revision <= main, "an entry has created more than one revision");
    return this.records("key", revisionKey({ main, sub: 0, tombstone: false }));
  }

  records(bucket: BucketName, start: Uint8Array = EMPTY_BYTES): StoredRecord[] {
    const records: StoredRecord[] = [];
    this.#backend.scan(bucket, { start, end: null }, (key, value) => {
      records.push({ key: Uint8Array.from(key), value });
      return true;
    });
    return records;
  }
}

function withoutValue(record: Uint8Array, compared: IntervalList): Uint8Array {
  const pair = mvccpb.decodeKeyValue(record);
  if (pair.value.length === 0 || compared.contains(bytesToLatin1(pair.key))) return record;
  return mvccpb.encodeKeyValue({ ...pair, value: EMPTY_BYTES });
}

function* touchedKeys(
  records: StoreRecords,
  writes: readonly Write[],
): Generator<number, IntervalList> {
  const intervals = writes.flatMap(({ puts, deleted, read }) => [
    ...puts.map(({ key }) => singleKey(key)),
    ...deleted,
    ...read,
  ]);
  const revokedIds = new Set(writes.flatMap(({ revoked }) => revoked ?? []));
  let count = 0;
  for (const { value } of revokedIds.size === 0 ? [] : records.read("key")) {
    if (++count % YIELD_RECORDS === 0) yield 0;
    const { key, lease } = mvccpb.decodeKeyValue(value);
    if (revokedIds.has(lease)) intervals.push(singleKey(bytesToLatin1(key)));
  }
  return IntervalList.of(intervals);
}
