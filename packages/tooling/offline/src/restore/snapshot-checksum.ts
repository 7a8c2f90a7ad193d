/**
 * The SHA-256 that `snapshot save` appends to the database. A database consists of whole pages, so
 * the file size shows whether the checksum is present.
 */

import { createHash } from "node:crypto";
import { equalBytes } from "@kvorum/base";
import type { FileSystem } from "@kvorum/storage";
import { RestoreError } from "./restore-error.ts";

const SECTOR_BYTES = 512;
const CHECKSUM_BYTES = 32;
const CHUNK_BYTES = 256 << 10;

/** @throws RestoreError if the checksum is wrong, incomplete, or missing and not optional. */
export function verifySnapshotChecksum(options: {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** Accept a database without a checksum, such as one from a data directory. */
  readonly isOptional?: boolean;
  readonly onProgress: (doneBytes: number) => void;
}): void {
  using file = options.fileSystem.open(options.path, "read");
  const sizeBytes = file.sizeBytes();
  if (options.isOptional === true && sizeBytes % SECTOR_BYTES === 0) return;
  if (sizeBytes % SECTOR_BYTES !== CHECKSUM_BYTES) {
    throw new RestoreError("snapshot missing hash but --skip-hash-check=false");
  }
  const hash = createHash("sha256");
  const end = sizeBytes - CHECKSUM_BYTES;
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (let at = 0; at < end; at += CHUNK_BYTES) {
    hash.update(file.read(at, Math.min(CHUNK_BYTES, end - at), buffer));
    options.onProgress(at);
  }
  const expected = file.read(end, CHECKSUM_BYTES);
  const actual = hash.digest();
  if (equalBytes(expected, actual)) return;
  throw new RestoreError(`expected sha256 [${expected.join(" ")}], got [${actual.join(" ")}]`);
}
