/**
 * The v2 store in a snapshot file. It follows the last bbolt page, where Go's tools ignore it. A bucket
 * would not do: Go etcd would keep it after a restore, and copy the stale keys into its own snapshots.
 * docs/spec/disk-format.md 7.
 */

import {
  bytesToLatin1,
  CorruptionError,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  readUint32,
  utf8ToBytes,
  writeUint32,
} from "@kvorum/base";
import { UNUSED_ACCOUNTS } from "@kvorum/store";
import type { Backend, BackendView } from "../backend/backend-port.ts";
import { fastCrc32c } from "../checksum.ts";
import type { OpenFile } from "../file-system.ts";
import { BYTES_PER_SLICE, PAIRS_PER_SLICE } from "./exchange.ts";

const MAGIC = utf8ToBytes("kvorum v2 store\n");
/** etcd detects a snapshot's SHA-256 by the file size, so the trailer consists of whole pages. */
const PAGE_BYTES = 4096;
const RECORDS = { start: utf8ToBytes("v2/"), end: utf8ToBytes("v20") };
const NODES = { start: utf8ToBytes("v2/node"), end: utf8ToBytes("v2/nodf") };

type View = Pick<BackendView, "scan">;

/** Whether the store has v2 keys or accounts. */
export function hasV2Data(view: View): boolean {
  let isFound = false;
  view.scan("kvorum", NODES, (key) => {
    isFound = !UNUSED_ACCOUNTS.has(bytesToLatin1(key.subarray(NODES.start.length)));
    return !isFound;
  });
  return isFound;
}

/** Yields the trailer in chunks, or nothing if there is no v2 data. */
export function* v2Trailer(view: View): Generator<Uint8Array, void> {
  if (!hasV2Data(view)) return;
  yield MAGIC;
  let sizeBytes = MAGIC.length;
  let checksum = 0;
  for (let start: Uint8Array | null = RECORDS.start; start !== null;) {
    const parts: Uint8Array[] = [];
    let bytes = 0;
    let next: Uint8Array | null = null;
    view.scan("kvorum", { ...RECORDS, start }, (key, value) => {
      parts.push(concatBytes([uint32(key.length), key, uint32(value.length), value]));
      bytes += key.length + value.length;
      if (parts.length < PAIRS_PER_SLICE && bytes < BYTES_PER_SLICE) return true;
      next = concatBytes([key, new Uint8Array(1)]);
      return false;
    });
    const chunk = concatBytes(parts);
    checksum = fastCrc32c(chunk, checksum);
    sizeBytes += chunk.length;
    start = next;
    yield chunk;
  }
  const end = new Uint8Array(Math.ceil((sizeBytes + 8) / PAGE_BYTES) * PAGE_BYTES - sizeBytes);
  writeUint32(end, 4, checksum);
  yield end;
}

/**
 * Writes the records of the trailer at `offset`, if there is one, to `target`.
 * @throws CorruptionError
 */
export function loadV2Trailer(file: OpenFile, offset: number, target: Pick<Backend, "put">): void {
  if (!equalBytes(file.read(offset, MAGIC.length), MAGIC)) return;
  const corruption = (): Error =>
    new CorruptionError("the snapshot's v2 store is truncated or corrupt", {
      file: file.path,
      offset,
    });
  const sizeBytes = file.sizeBytes();
  let at = offset + MAGIC.length;
  let checksum = 0;
  const take = (length: number): Uint8Array => {
    if (at + length > sizeBytes) throw corruption();
    const bytes = length === 0 ? EMPTY_BYTES : file.read(at, length);
    at += length;
    checksum = fastCrc32c(bytes, checksum);
    return bytes;
  };
  const field = (): Uint8Array => take(readUint32(take(4), 0));
  let expected = checksum;
  for (let key = field(); key.length > 0; key = field()) {
    target.put("kvorum", key, field());
    expected = checksum;
  }
  if (readUint32(take(4), 0) !== expected) throw corruption();
}

function uint32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  writeUint32(bytes, 0, value);
  return bytes;
}
