/**
 * Stores the time table in `member/kvorum.times.0` and `kvorum.times.1` (docs/spec/disk-format.md).
 * Saves are not synced, so they alternate between the files: a power failure then tears at most the
 * newer one. The files stay open and are overwritten on the thread pool, so that a stalled disk does
 * not block the event loop.
 */

import { join } from "node:path";
import { type FileSystem, fastCrc32c, type OpenFile, StorageError } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import { MAX_ROWS, ROW_FIELDS } from "./time-table.ts";

/** "KRT1". Rows are copied from memory, and every supported platform is little-endian. */
const MAGIC = 0x3154524b;
/** The offsets of the header's fields. The checksum covers everything after it. */
const [CRC, FORMAT, CLUSTER_ID, MEMBER_ID, INDEX, CELLS, HEADER_BYTES] = [0, 4, 8, 16, 24, 32, 40];
const CELL_BYTES = Float64Array.BYTES_PER_ELEMENT;

export interface SavedTable {
  /** The Raft index that the member had applied when it recorded the last row. */
  readonly index: number;
  readonly cells: Float64Array;
}

export interface TableFilesOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly log: Pick<Logger, "warn">;
}

export class TableFiles {
  readonly #options: TableFilesOptions;
  readonly #files: (OpenFile | null)[] = [null, null];
  #nextSlot = 0;
  #isFailing = false;

  constructor(options: TableFilesOptions) {
    this.#options = options;
  }

  /**
   * Returns the newest intact table of this member, or null. A table that is ahead of the store
   * describes another history, as after a restore into the same directory, and is removed.
   */
  load(applied: { readonly index: number; readonly revision: number }): SavedTable | null {
    const tables = [this.#read(0), this.#read(1)];
    const slot = (tables[1]?.index ?? -1) > (tables[0]?.index ?? -1) ? 1 : 0;
    const table = tables[slot];
    if (!table) return null;
    if (table.index <= applied.index && table.cells.at(-ROW_FIELDS)! <= applied.revision) {
      this.#nextSlot = 1 - slot;
      return table;
    }
    for (const each of [0, 1]) {
      this.#ignore(each, "it is ahead of the store");
      try {
        this.#options.fileSystem.remove(this.#path(each));
      } catch (error) {
        this.#reportWrite(error);
      }
    }
    return null;
  }

  /** Resolves with whether the table was written. Only one call may be pending. */
  async save({ index, cells }: SavedTable): Promise<boolean> {
    const { clusterId, memberId } = this.#options;
    const bytes = Buffer.alloc(HEADER_BYTES + cells.byteLength);
    bytes.writeUInt32LE(MAGIC, FORMAT);
    bytes.writeBigUInt64LE(clusterId, CLUSTER_ID);
    bytes.writeBigUInt64LE(memberId, MEMBER_ID);
    bytes.writeDoubleLE(index, INDEX);
    bytes.writeUInt32LE(cells.length, CELLS);
    bytes.set(new Uint8Array(cells.buffer, cells.byteOffset, cells.byteLength), HEADER_BYTES);
    bytes.writeUInt32LE(fastCrc32c(bytes.subarray(FORMAT), 0), CRC);
    try {
      const file = this.#open(this.#nextSlot);
      await new Promise<void>((resolve, reject) =>
        file.writeAsync(0, bytes, (error) => (error === null ? resolve() : reject(error))),
      );
    } catch (error) {
      // The next attempt uses the same file, so that the other one stays intact.
      this.#reportWrite(error);
      return false;
    }
    this.#nextSlot = 1 - this.#nextSlot;
    this.#isFailing = false;
    return true;
  }

  close(): void {
    for (const file of this.#files) file?.close();
  }

  #open(slot: number): OpenFile {
    const { fileSystem } = this.#options;
    const path = this.#path(slot);
    this.#files[slot] ??= fileSystem.open(path, fileSystem.status(path) ? "write" : "create");
    return this.#files[slot];
  }

  #read(slot: number): SavedTable | null {
    const { fileSystem, clusterId, memberId } = this.#options;
    let file: OpenFile | undefined;
    try {
      if (fileSystem.status(this.#path(slot)) === null) return null;
      file = fileSystem.open(this.#path(slot), "read");
      const maxBytes = HEADER_BYTES + MAX_ROWS * ROW_FIELDS * CELL_BYTES;
      const read = file.read(0, Math.min(file.sizeBytes(), maxBytes));
      const bytes = Buffer.from(read.buffer, read.byteOffset, read.length);
      if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(FORMAT) !== MAGIC)
        return this.#ignore(slot, "it has an unknown format");
      const end = HEADER_BYTES + bytes.readUInt32LE(CELLS) * CELL_BYTES;
      if (fastCrc32c(bytes.subarray(FORMAT, end), 0) !== bytes.readUInt32LE(CRC))
        return this.#ignore(slot, "its checksum does not match");
      const ids = [bytes.readBigUInt64LE(CLUSTER_ID), bytes.readBigUInt64LE(MEMBER_ID)];
      if (ids[0] !== clusterId || ids[1] !== memberId)
        return this.#ignore(slot, "it belongs to another member");
      const cells = new Float64Array(new Uint8Array(bytes.subarray(HEADER_BYTES, end)).buffer);
      return { index: bytes.readDoubleLE(INDEX), cells };
    } catch (error) {
      // Corruption of this file must not reach the host, which would stop the member.
      if (!(error instanceof Error)) throw error;
      return this.#ignore(slot, error.message);
    } finally {
      file?.close();
    }
  }

  #ignore(slot: number, reason: string): null {
    this.#options.log.warn("ignoring a file of revision times", { path: this.#path(slot), reason });
    return null;
  }

  /** Logs the first of consecutive failures. */
  #reportWrite(error: unknown): void {
    if (!(error instanceof StorageError)) throw error;
    if (!this.#isFailing)
      this.#options.log.warn("failed to save the revision times", { error: error.message });
    this.#isFailing = true;
  }

  #path(slot: number): string {
    return join(this.#options.directory, `kvorum.times.${slot}`);
  }
}
