/**
 * Checksums for a file whose format has no checksums. There is one CRC-32C per 64 KiB block, so
 * that corruption can be located. The checksums are stored in a sidecar file:
 *
 *   0  CRC-32C of all that follows (4 bytes, LE)
 *   4  size of the file in bytes (8, LE)
 *   12 CRC-32C of each block; the last block may be shorter (4 each, LE)
 */

import { CorruptionError } from "@kvorum/base";
import { fastCrc32c } from "../checksum.ts";
import type { OpenFile } from "../file-system.ts";

export const CHECKED_BLOCK_BYTES = 64 << 10;
const HEAD_BYTES = 12;

/** Computes block checksums from a file's bytes, supplied in order in chunks of any size. */
export class BlockChecksums {
  readonly #blocks: number[] = [];
  #crc = 0;
  #blockBytes = 0;
  #sizeBytes = 0;

  add(bytes: Uint8Array): void {
    this.#sizeBytes += bytes.length;
    for (let from = 0; from < bytes.length;) {
      const to = Math.min(bytes.length, from + CHECKED_BLOCK_BYTES - this.#blockBytes);
      this.#crc = fastCrc32c(bytes.subarray(from, to), this.#crc);
      this.#blockBytes += to - from;
      if (this.#blockBytes === CHECKED_BLOCK_BYTES) this.#endBlock();
      from = to;
    }
  }

  /** Returns the contents of the sidecar file. */
  finish(): Uint8Array {
    if (this.#blockBytes > 0) this.#endBlock();
    const bytes = new Uint8Array(HEAD_BYTES + 4 * this.#blocks.length);
    const view = new DataView(bytes.buffer);
    view.setBigUint64(4, BigInt(this.#sizeBytes), true);
    for (const [i, crc] of this.#blocks.entries()) view.setUint32(HEAD_BYTES + 4 * i, crc, true);
    view.setUint32(0, fastCrc32c(bytes.subarray(4)), true);
    return bytes;
  }

  #endBlock(): void {
    this.#blocks.push(this.#crc);
    this.#crc = 0;
    this.#blockBytes = 0;
  }
}

/** @throws CorruptionError with the file name and the offset of the corrupt block. */
export function checkBlocks(file: OpenFile, checksums: OpenFile): void {
  const bytes = checksums.read(0, checksums.sizeBytes());
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length < HEAD_BYTES || fastCrc32c(bytes.subarray(4)) !== view.getUint32(0, true)) {
    throw new CorruptionError("the checksum file is corrupt", {
      file: checksums.path,
      offset: 0,
    });
  }
  const sizeBytes = file.sizeBytes();
  if (view.getBigUint64(4, true) !== BigInt(sizeBytes)) {
    throw new CorruptionError(`file size mismatch: expected ${view.getBigUint64(4, true)} bytes`, {
      file: file.path,
      offset: sizeBytes,
    });
  }
  for (
    let offset = 0, at = HEAD_BYTES;
    offset < sizeBytes;
    offset += CHECKED_BLOCK_BYTES, at += 4
  ) {
    const crc = fastCrc32c(file.read(offset, Math.min(CHECKED_BLOCK_BYTES, sizeBytes - offset)));
    if (crc === view.getUint32(at, true)) continue;
    throw new CorruptionError("a block does not match its checksum", { file: file.path, offset });
  }
}
