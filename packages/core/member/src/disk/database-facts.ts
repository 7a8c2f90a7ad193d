/**
 * Reads the few records of a Go member's database that determine how it is imported.
 * docs/spec/disk-format.md 6.
 */

import { bytesToUtf8, CorruptionError } from "@kvorum/base";
import { BboltReader, type FileSystem, readUint64 } from "@kvorum/storage";

/** Metadata stored in a Go member's database. */
export interface DatabaseFacts {
  readonly consistentIndex: number;
  /** Empty before 3.6. */
  readonly storageVersion: string;
  readonly clusterVersion: string;
  /** Whether the `members` bucket is authoritative, as it is in 3.6 and later. */
  readonly hasMembers: boolean;
}

/** @throws CorruptionError naming the file. */
export function readDatabaseFacts(fileSystem: FileSystem, path: string): DatabaseFacts {
  using file = fileSystem.open(path, "read");
  const reader = new BboltReader(file);
  const values = new Map<string, Uint8Array>();
  for (const bucket of reader.buckets()) {
    const name = bytesToUtf8(bucket.name);
    if (name !== "meta" && name !== "cluster") continue;
    reader.scan(bucket, new Uint8Array(0), (key, value) => {
      values.set(`${name}/${bytesToUtf8(key)}`, value.slice());
      return true;
    });
  }
  const text = (key: string): string => bytesToUtf8(values.get(key) ?? new Uint8Array(0));
  const index = values.get("meta/consistent_index");
  if (index !== undefined && index.length !== 8) {
    throw new CorruptionError("meta/consistent_index is not a 64-bit counter", {
      file: path,
      offset: -1,
    });
  }
  const storageVersion = text("meta/storageVersion");
  return {
    consistentIndex: index === undefined ? 0 : readUint64(index, 0),
    storageVersion,
    clusterVersion: text("cluster/clusterVersion"),
    hasMembers: storageVersion !== "",
  };
}
