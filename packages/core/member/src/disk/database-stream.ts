/**
 * Streams the store in bbolt format to one sequential reader, such as `etcdctl snapshot save`.
 *
 * The bytes are encoded on demand from a view of the store, so normally no disk space is needed. While
 * the view is open, LMDB cannot reuse freed pages. If the store grows too much before the reader has
 * finished, the unread remainder is therefore spooled to a temporary file and the view is closed. The
 * stream fails if MAX_SPOOLS such files exist already, or as soon as its file would leave the member
 * less free space than `spoolReserveBytes` requires.
 */

import { dirname } from "node:path";
import { assert, type TimerHandle, type Timers } from "@kvorum/base";
import {
  type BackendView,
  BboltStream,
  type OpenFile,
  pinnedGrowthLimit,
  StorageError,
  spoolReserveBytes,
} from "@kvorum/storage";
import { readKeyspaceImage } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { describe, type ExportedDatabase, flushedView, temporaryPath } from "./database-export.ts";
import type { Disk } from "./disk.ts";

export interface StreamedDatabase extends ExportedDatabase {
  /**
   * Returns the next bytes; `offset` must be the number of bytes read so far.
   * @param target - receives the bytes instead of a new array. Must hold at least `length` bytes.
   * @throws StorageError; CorruptionError; the signal's reason after an abort.
   */
  read(offset: number, length: number, target?: Uint8Array): Uint8Array;
}

const GROWTH_CHECK_MS = 200;
/** Bytes spooled per event-loop iteration. */
const SPOOL_SLICE_BYTES = 256 << 10;
/** The maximum number of spool files per member. Each file can be almost as large as the store. */
const MAX_SPOOLS = 2;

/** The paths of each member's spool files. */
const spoolPaths = new WeakMap<Disk, Set<string>>();

interface StreamPorts {
  readonly timers: Timers;
  readonly logger: Pick<Logger, "warn">;
  /** Aborting this signal closes the stream, even after the stream has been opened. */
  readonly signal: AbortSignal;
}

/**
 * Commits first, so that all applied entries are included. The caller must close the result.
 * @param withV2 - whether the bytes include the v2 store.
 */
export async function streamDatabase(
  disk: Disk,
  ports: StreamPorts,
  withV2 = false,
): Promise<StreamedDatabase> {
  const view = await flushedView(disk.backend);
  const startBytes = disk.backend.sizeBytes;
  const path = temporaryPath(disk);
  try {
    const stream = await BboltStream.open({ ...ports, view, path, withV2 });
    const facts = { ...describe(view), keyspace: readKeyspaceImage(view) };
    ports.signal.throwIfAborted();
    const reader = new SpoolingReader({ ...ports, disk, view, stream, path, startBytes });
    return {
      ...facts,
      sizeBytes: stream.sizeBytes,
      read: (offset, length, target) =>
        reader.read(offset, target?.subarray(0, length) ?? new Uint8Array(length)),
      close: () => reader.close(new Error("the database stream is closed")),
    };
  } catch (error) {
    view.close();
    throw error;
  }
}

interface ReaderOptions extends StreamPorts {
  readonly disk: Disk;
  readonly view: BackendView;
  readonly stream: BboltStream;
  /** The spool file, if one is needed. */
  readonly path: string;
  /** The store's size when the view was opened. */
  readonly startBytes: number;
}

class SpoolingReader {
  readonly #options: ReaderOptions;
  /**
   * `#readBytes` counts the bytes returned to the caller, and `#takenBytes` the bytes taken from
   * the stream. The spool file holds the bytes that were taken but not yet returned.
   */
  #readBytes = 0;
  #takenBytes = 0;
  /** `offset` is the stream position of the file's first byte. */
  #spool: { readonly file: OpenFile; readonly offset: number } | null = null;
  /** The free space that the spool file must leave. It is set when spooling starts. */
  #reserveBytes: number | null = null;
  #timer: TimerHandle;
  #closed: { readonly reason: unknown } | null = null;

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.#timer = this.#watchGrowth();
    options.signal.addEventListener("abort", this.#onAbort);
  }

  read(offset: number, target: Uint8Array): Uint8Array {
    if (this.#closed !== null) throw this.#closed.reason;
    assert(offset === this.#readBytes, "a database stream is read out of order");
    let count = Math.min(target.length, this.#takenBytes - offset);
    if (count > 0) target.set(this.#spool!.file.read(offset - this.#spool!.offset, count));
    count += this.#take(target.subarray(count));
    this.#readBytes += count;
    return target.subarray(0, count);
  }

  /**
   * Closes the reader, so that later reads throw `reason`. This method never throws, because timers
   * and the abort listener call it.
   */
  close(reason: unknown): void {
    if (this.#closed !== null) return;
    this.#closed = { reason };
    const { disk, path, signal, view } = this.#options;
    this.#timer.cancel();
    signal.removeEventListener("abort", this.#onAbort);
    this.#logOnError(() => view.close());
    const spool = this.#spool;
    if (spool === null) return;
    this.#logOnError(() => spool.file.close());
    this.#logOnError(() => disk.fileSystem.remove(path));
    spoolPaths.get(disk)?.delete(path);
  }

  #logOnError(cleanUp: () => void): void {
    try {
      cleanUp();
    } catch (error) {
      this.#options.logger.warn("failed to clean up a snapshot stream", { error: String(error) });
    }
  }

  readonly #onAbort = (): void => this.close(this.#options.signal.reason);

  #take(target: Uint8Array): number {
    const { stream, view } = this.#options;
    if (this.#takenBytes === stream.sizeBytes) return 0;
    const count = stream.read(target);
    this.#takenBytes += count;
    if (this.#takenBytes === stream.sizeBytes) {
      this.#timer.cancel();
      view.close();
      if (this.#spool !== null) this.#timer = this.#watchFreeSpace();
    }
    return count;
  }

  #watchGrowth(): TimerHandle {
    const { disk, startBytes, timers } = this.#options;
    return timers.after(GROWTH_CHECK_MS, () =>
      this.#closeOnError(() => {
        // Shrinkage counts too. After a defragmentation the store is smaller, but the open view
        // keeps the old file on disk.
        const change = Math.abs(disk.backend.sizeBytes - startBytes);
        if (change <= pinnedGrowthLimit(startBytes)) this.#timer = this.#watchGrowth();
        else this.#spoolSlice(new Uint8Array(SPOOL_SLICE_BYTES));
      }),
    );
  }

  #spoolSlice(buffer: Uint8Array): void {
    const { stream, timers } = this.#options;
    const offset = this.#takenBytes;
    // Check the free space for every slice, because other exports and the member itself write to
    // the same disk.
    this.#requireReserve();
    this.#spool ??= { file: this.#createSpoolFile(), offset };
    const count = this.#take(buffer);
    this.#spool.file.write(offset - this.#spool.offset, buffer, count);
    if (this.#takenBytes === stream.sizeBytes) return;
    this.#timer = timers.soon(() => this.#closeOnError(() => this.#spoolSlice(buffer)));
  }

  /** A stalled client keeps its spool file indefinitely, while the member's own files grow. */
  #watchFreeSpace(): TimerHandle {
    return this.#options.timers.after(GROWTH_CHECK_MS, () =>
      this.#closeOnError(() => {
        this.#requireReserve();
        this.#timer = this.#watchFreeSpace();
      }),
    );
  }

  /** @throws StorageError if the complete spool file does not leave the reserve free. */
  #requireReserve(): void {
    const { disk, path, stream } = this.#options;
    const freeBytes = disk.fileSystem.freeBytes?.(dirname(path)) ?? Number.POSITIVE_INFINITY;
    this.#reserveBytes ??= spoolReserveBytes(freeBytes);
    if (freeBytes - (stream.sizeBytes - this.#takenBytes) >= this.#reserveBytes) return;
    const cause = new Error(
      `no space left on device: the store grew during the transfer, and a temporary file must leave ${this.#reserveBytes >> 20} MiB free`,
    );
    throw new StorageError("write-failed", { action: "write", path, cause, systemCode: "ENOSPC" });
  }

  #createSpoolFile(): OpenFile {
    const { disk, path } = this.#options;
    const paths = spoolPaths.get(disk) ?? new Set<string>();
    if (paths.size >= MAX_SPOOLS) {
      const cause = new Error(
        `the store grew during the transfer, and ${MAX_SPOOLS} other slow snapshot transfers already use temporary files; retry later`,
      );
      throw new StorageError("write-failed", { action: "create", path, cause });
    }
    const file = disk.fileSystem.open(path, "create");
    spoolPaths.set(disk, paths.add(path));
    return file;
  }

  /** Runs `step` and closes the stream if it throws. The next `read` reports the error. */
  #closeOnError(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.close(error);
    }
  }
}
