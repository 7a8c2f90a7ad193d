/**
 * The write-ahead log in etcd's format (docs/spec/disk-format.md 3): segments of records with one
 * checksum chain. The next segment is preallocated.
 *
 * append() encodes into a buffer and does no I/O. sync() and syncAsync() persist everything
 * appended with one write and one data sync. Nothing may be acknowledged until one of them
 * succeeds. A hard state that only advances the commit index needs no sync: it is deferred until
 * the next batch, segment cut, writeCommitIndex(), saveCommitIndex() or close.
 *
 * Any write or sync error is fatal to the log, because the state on disk is unknown and retrying a
 * sync proves nothing. Every later call throws `closed` with that error as its cause. The member
 * stops, and the next startup reads what is there and makes it durable (first-segment.ts).
 *
 * Snapshot selection is in snapshot/, and the in-memory entries are in raft's storage.
 */

import { join } from "node:path";
import { assert, finishSteps } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import type { raftpb, walpb } from "@kvorum/proto";
import { StorageError } from "../errors.ts";
import type { FileSystem, OpenFile } from "../file-system.ts";
import { WAL_FILL_PACE, WAL_RETAINED_BUFFER_BYTES, WAL_SEGMENT_BYTES } from "../limits.ts";
import { addInitialSpace, rewriteTail } from "./first-segment.ts";
import { FIRST_SEGMENT_DRAFT, prepareLogDirectory } from "./log-directory.ts";
import { readLog, type SnapshotMarker } from "./log-reader.ts";
import { RecordWriter } from "./record.ts";
import { type Repair, readWithRepair } from "./repair.ts";
import { type SeekPoint, SeekPoints } from "./seek-points.ts";
import { lockOrThrow } from "./segment-lock.ts";
import { listSegments, type SegmentName, segmentName, segmentsFrom } from "./segment-name.ts";
import { SegmentPreparer } from "./segment-preparer.ts";
import { SyncProgress } from "./sync-progress.ts";
import { runAsync, runBlocking, type SyncSteps, syncableDirectory } from "./sync-steps.ts";

export interface WalOptions {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  /**
   * The segment size in bytes. Segments are preallocated up to this size and cut when they reach
   * it. Tests use a smaller size.
   */
  readonly segmentBytes?: number;
  /** Monotonic milliseconds, to measure syncs; performance.now() by default. */
  readonly nowMs?: () => number;
}

export interface WalBatch {
  readonly entries: readonly raftpb.Entry[];
  readonly hardState: raftpb.HardState | null;
}

export interface OpenedWal {
  readonly wal: Wal;
  /**
   * The encoded walpb Metadata that was written when the log was created. It contains the node and
   * cluster IDs.
   */
  readonly metadata: Uint8Array;
  readonly hardState: raftpb.HardState | null;
  /** All entries after the snapshot, including uncommitted ones. */
  readonly entries: raftpb.Entry[];
}

/** A segment that this object holds locked. */
interface HeldSegment extends SegmentName {
  readonly file: OpenFile;
}

const INITIAL_BUFFER_BYTES = 64 << 10;

export class Wal {
  /** Duration of the last write and data sync, and the total number of syncs. */
  lastSyncMs = 0;
  syncsCount = 0;
  /** The part of `lastSyncMs` that the write took. */
  lastWriteMs = 0;
  /** Bytes written since the log was opened. */
  writtenBytes = 0;
  readonly synced: SyncProgress;

  readonly #directory: string;
  readonly #fileSystem: FileSystem;
  readonly #segmentBytes: number;
  readonly #nowMs: () => number;
  readonly #metadata: Uint8Array;
  readonly #preparer: SegmentPreparer;
  readonly #writer: RecordWriter;
  readonly #seekPoints: SeekPoints;
  /** Locked segments in ascending order. Appends go to the last one. */
  readonly #held: HeldSegment[];
  #offset: number;
  /** The offset at which appending to the current segment started. */
  #firstOffset: number;
  #roomBytes: number;
  #lastIndex: number;
  #state: raftpb.HardState | null;
  /**
   * Whether writing the hard state has been deferred because it differs from the last state record
   * only in its commit index.
   */
  #isStateHeldBack = false;
  /** Whether `writeCommitIndex` has written a record that no sync covers. */
  #hasUnsyncedState = false;
  #needsSync = false;
  #isSyncing = false;
  /**
   * Name of the next segment, set once the current one is full. The writer's buffer then starts
   * with the next segment's header.
   */
  #nextName: SegmentName | null = null;
  #waiting: ((error: Error | null) => void)[] = [];
  #failure: Error | null = null;
  #isClosed = false;

  private constructor(
    options: WalOptions,
    start: {
      metadata: Uint8Array;
      state: raftpb.HardState | null;
      held: HeldSegment[];
      offset: number;
      /** Capacity of the last segment in bytes. */
      roomBytes: number;
      crc: number;
      lastIndex: number;
      lastEntry: SnapshotMarker;
      seekPoints: SeekPoints;
    },
  ) {
    this.#directory = options.directory;
    this.#fileSystem = options.fileSystem;
    this.#segmentBytes = options.segmentBytes ?? WAL_SEGMENT_BYTES;
    this.#nowMs = options.nowMs ?? (() => performance.now());
    this.#metadata = start.metadata;
    this.#state = start.state;
    this.#held = start.held;
    this.#offset = start.offset;
    this.#firstOffset = start.offset;
    this.#roomBytes = start.roomBytes;
    this.#lastIndex = start.lastIndex;
    this.#seekPoints = start.seekPoints;
    this.synced = new SyncProgress(start.lastEntry);
    this.#writer = new RecordWriter({ crc: start.crc, capacityBytes: INITIAL_BUFFER_BYTES });
    this.#preparer = new SegmentPreparer({
      fileSystem: options.fileSystem,
      directory: options.directory,
    });
  }

  /**
   * Whether the directory contains a WAL. This is the only check that distinguishes a restart from
   * a first startup.
   */
  static exists(options: { fileSystem: FileSystem; directory: string }): boolean {
    if (options.fileSystem.status(options.directory)?.kind !== "directory") return false;
    return options.fileSystem.list(options.directory).some((name) => name.endsWith(".wal"));
  }

  /**
   * Creates a log with a snapshot record at index 0. The log is durable when this method returns.
   * The first segment is renamed into place only when it is complete, so a crash leaves either a
   * complete log or no log.
   * @throws StorageError `exists` if the directory already contains a log.
   */
  static create(options: WalOptions & { metadata: Uint8Array }): Wal {
    const { fileSystem, directory } = options;
    if (Wal.exists(options)) {
      throw new StorageError("exists", { action: "create a log in", path: directory });
    }
    prepareLogDirectory(fileSystem, directory);
    const draft = join(directory, FIRST_SEGMENT_DRAFT);
    fileSystem.remove(draft);
    const first = segmentName({ sequence: 0, index: 0 });
    const file = fileSystem.open(draft, "create");
    lockOrThrow(file);
    const writer = new RecordWriter({ crc: 0, capacityBytes: 1024 });
    writer.checksum();
    writer.metadata(options.metadata);
    writer.snapshot({ index: 0, term: 0, confState: null });
    file.write(0, writer.bytes, writer.length);
    const roomBytes = addInitialSpace(file, {
      fileSystem,
      offset: writer.length,
      segmentBytes: options.segmentBytes ?? WAL_SEGMENT_BYTES,
    });
    file.sync();
    fileSystem.rename({ from: draft, to: join(directory, first.name) });
    file.renamedTo(join(directory, first.name));
    fileSystem.syncDirectory(directory);
    return new Wal(options, {
      metadata: options.metadata,
      state: null,
      held: [{ ...first, file }],
      offset: writer.length,
      roomBytes,
      crc: writer.crc,
      lastIndex: 0,
      lastEntry: { index: 0, term: 0 },
      seekPoints: new SeekPoints(),
    });
  }

  /**
   * Opens the log for appending after the snapshot `marker`, whose record must be in the log.
   * @throws StorageError `locked`; CorruptionError with the file name and offset.
   */
  static open(
    options: WalOptions & {
      snapshot: SnapshotMarker;
      /** See `readLog`. */
      omitDataUpTo?: number;
      onRepair?: (repair: Repair) => void;
    },
  ): OpenedWal {
    const { fileSystem, directory } = options;
    const marker = options.snapshot;
    const segments = segmentsFrom(listSegments(fileSystem, directory), {
      directory,
      index: marker.index,
    });
    const held: HeldSegment[] = [];
    try {
      for (const segment of segments) {
        const file = fileSystem.open(join(directory, segment.name), "write");
        held.push({ ...segment, file });
        lockOrThrow(file);
      }
      // Remove temporary files only after locking, because a running member's preallocated segment
      // is also a .tmp file.
      for (const name of fileSystem.list(directory)) {
        if (name.endsWith(".tmp")) fileSystem.remove(join(directory, name));
      }
      const contents = finishSteps(
        readWithRepair(
          { fileSystem, lastSegment: held.at(-1)!.file, onRepair: options.onRepair ?? null },
          () => readLog({ ...options, segments, marker }),
        ),
      );
      const last = held.length - 1;
      const { file, ...end } = rewriteTail(held[last]!.file, {
        fileSystem,
        contents,
        segmentBytes: options.segmentBytes ?? WAL_SEGMENT_BYTES,
      });
      held[last] = { ...held[last]!, file };
      const wal = new Wal(options, {
        metadata: contents.metadata,
        state: contents.hardState,
        held,
        ...end,
        lastIndex: contents.lastIndex,
        seekPoints: contents.seekPoints,
        lastEntry: {
          index: marker.index + contents.entries.length,
          term: contents.entries.at(-1)?.Term ?? marker.term,
        },
      });
      return {
        wal,
        metadata: contents.metadata,
        hardState: contents.hardState,
        entries: contents.entries,
      };
    } catch (error) {
      for (const segment of held) segment.file.close();
      throw error;
    }
  }

  /** True if appended data must be synced before it can be acknowledged. */
  get needsSync(): boolean {
    return this.#needsSync;
  }

  get isSyncing(): boolean {
    return this.#isSyncing;
  }

  /**
   * Whether the next sync will also cut a new segment. A cut takes several syncs, so callers should
   * prefer `syncAsync` in that case.
   */
  get isCutDue(): boolean {
    return this.#offset + this.#writer.length >= this.#roomBytes || this.#preparer.wantsCut;
  }

  /** The log's fatal error, or null. */
  get failure(): Error | null {
    return this.#failure;
  }

  /** Bytes of records encoded but not yet written. */
  get pendingBytes(): number {
    return this.#writer.length;
  }

  /** Call about ten times per second, so that an idle log can prepare its next segment. */
  tick(): void {
    if (!this.#isSyncing && this.failure === null) this.#preparer.tick(this.#nextRoomBytes);
  }

  /**
   * Returns the size of the log from the end (`minBytes`) and from the start (`maxBytes`) of the
   * segment that holds entry `index`. Returns null if that segment was purged.
   */
  sizeFrom(index: number): { minBytes: number; maxBytes: number } | null {
    let bytes = 0;
    for (const segment of listSegments(this.#fileSystem, this.#directory).reverse()) {
      if (segment.sequence > this.#tail.sequence) continue;
      const sizeBytes =
        segment.sequence === this.#tail.sequence
          ? this.#offset
          : (this.#fileSystem.status(join(this.#directory, segment.name))?.sizeBytes ?? 0);
      if (segment.index <= index) return { minBytes: bytes, maxBytes: bytes + sizeBytes };
      bytes += sizeBytes;
    }
    return null;
  }

  /** Returns a position from which to read the committed and synced entry `index`, if it is recent. */
  seekPoint(index: number): SeekPoint | null {
    return this.#seekPoints.find(index);
  }

  /**
   * Encodes the entries and then the hard state into the write buffer. Copies the data and performs
   * no I/O.
   */
  append(batch: WalBatch): void {
    this.#assertUsable();
    const { entries, hardState } = batch;
    const writer = this.#writer;
    if (entries.length > 0) {
      // During a cut, `#offset` still refers to the full segment.
      if (this.#nextName === null) {
        const offset = this.#offset + writer.length;
        this.#seekPoints.add(entries[0]!.Index, this.#tail.sequence, offset, writer.crc);
      }
      for (let i = 0; i < entries.length; i++) writer.entry(entries[i]!);
      const { Index: index, Term: term } = entries[entries.length - 1]!;
      this.#lastIndex = index;
      this.synced.appended({ index, term });
      this.#needsSync = true;
    }
    if (hardState !== null) {
      const state = this.#state;
      const isSamePromise =
        state !== null && state.term === hardState.term && state.vote === hardState.vote;
      if (!isSamePromise || state.commit !== hardState.commit) {
        this.#state = hardState;
        if (isSamePromise) this.#isStateHeldBack = true;
        else {
          this.#isStateHeldBack = false;
          writer.state(hardState);
          this.#needsSync = true;
        }
      }
    }
    if (this.#isStateHeldBack && entries.length > 0) {
      this.#isStateHeldBack = false;
      writer.state(this.#state!);
    }
  }

  /** Encodes a deferred commit index, so that the next sync makes it durable. */
  saveCommitIndex(): void {
    this.#assertUsable();
    if (this.#isStateHeldBack || this.#hasUnsyncedState) this.#needsSync = true;
    this.#writeHeldBackState();
  }

  /**
   * Writes a deferred commit index without a sync, so that it survives a crash of the process. Does
   * nothing while other records are not durable, because the index could refer to them.
   */
  writeCommitIndex(): void {
    this.#assertUsable();
    if (!this.#isStateHeldBack || this.#needsSync || this.#isSyncing) return;
    this.#writeHeldBackState();
    this.#hasUnsyncedState = true;
    try {
      this.#writeBuffer();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /**
   * Records that a snapshot file covers the state up to the snapshot's index. The file must already
   * be durable. The record is durable after the next sync.
   *
   * Startup ignores a snapshot record whose index is above the stored commit index. For a snapshot
   * of entries in this log, the commit index is therefore written before the record.
   *
   * For a snapshot that replaces the log, the caller passes the new hard state as `stateBehind`,
   * and it is written after the record. In the opposite order, a write torn between the two would
   * leave a commit index that points past the end of the log.
   */
  saveSnapshot(snapshot: walpb.Snapshot, stateBehind: raftpb.HardState | null = null): void {
    this.#assertUsable();
    if (stateBehind === null) this.#writeHeldBackState();
    this.#writer.snapshot(snapshot);
    if (stateBehind !== null) {
      assert(stateBehind.commit >= snapshot.index, "snapshot index is above the commit index");
      this.#state = stateBehind;
      this.#isStateHeldBack = false;
      this.#writer.state(stateBehind);
      this.synced.appended({ index: snapshot.index, term: snapshot.term });
    }
    if (snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index;
    this.#needsSync = true;
  }

  /**
   * Makes everything appended so far durable, blocking the calling thread. Does nothing if no sync
   * is needed. Must not be called while an asynchronous sync is in flight.
   */
  sync(): void {
    this.#assertUsable();
    assert(!this.#isSyncing, "a synchronous log sync during an asynchronous one");
    if (!this.#needsSync) return;
    this.synced.syncStarted();
    try {
      const startMs = this.#nowMs();
      this.#writePending();
      const writtenMs = this.#nowMs();
      this.#tail.file.sync();
      this.#measured(startMs, writtenMs);
      this.#needsSync = false;
      if (this.#nextName !== null) runBlocking(this.#cut(this.#nextName));
      else this.#prepareNext();
    } catch (error) {
      throw this.#fail(error);
    }
    this.synced.syncSucceeded();
  }

  /**
   * Like `sync`, but on the thread pool. Calls back when everything appended before this call is
   * durable, or with the log's fatal error. Callbacks run in call order and never synchronously.
   * Only one sync is in flight at a time; calls made during it are batched into the next.
   */
  syncAsync(callback: (error: Error | null) => void): void {
    this.#assertUsable();
    this.#waiting.push(callback);
    if (!this.#isSyncing) this.#startSync();
  }

  /**
   * Unlocks the segments that are not needed to read from a snapshot at `index`, so that they can
   * be purged. All entries up to `index` must already be durable in the key-value store.
   */
  release(index: number): void {
    this.#assertUsable();
    let keepFrom = 0;
    for (let i = 0; i < this.#held.length; i++) if (this.#held[i]!.index < index) keepFrom = i;
    for (const segment of this.#held.splice(0, keepFrom)) segment.file.close();
  }

  /**
   * Writes any deferred hard state and closes the files. If a sync is in flight, both happen after
   * the sync completes. If the log has failed, this method only closes the files.
   */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#preparer.close();
    if (!this.#isSyncing) this.#closeFiles();
  }

  #closeFiles(): void {
    try {
      if (this.#failure === null) {
        this.#writeHeldBackState();
        if (this.#writer.length > 0 || this.#hasUnsyncedState) {
          this.#writePending();
          this.#tail.file.sync();
        }
      }
    } finally {
      for (const segment of this.#held) segment.file.close();
    }
  }

  get #tail(): HeldSegment {
    return this.#held[this.#held.length - 1]!;
  }

  #assertUsable(): void {
    if (this.#failure === null && !this.#isClosed) return;
    throw new StorageError("closed", {
      action: "use the closed or failed log in",
      path: this.#directory,
      cause: this.#failure ?? undefined,
    });
  }

  #fail(error: unknown): Error {
    const failure =
      error instanceof Error
        ? error
        : new StorageError("write-failed", {
            action: "write",
            path: this.#directory,
            cause: error,
          });
    this.#failure ??= failure;
    return failure;
  }

  #writeHeldBackState(): void {
    if (!this.#isStateHeldBack) return;
    this.#isStateHeldBack = false;
    this.#writer.state(this.#state!);
  }

  /** Writes the buffer before a sync. */
  #writePending(): void {
    const { length } = this.#writer;
    this.#hasUnsyncedState = false;
    if (length === 0) return;
    this.#writeBuffer();
    this.#preparer.observe(length);
    if (this.isCutDue) this.#planCut();
  }

  #writeBuffer(): void {
    const writer = this.#writer;
    const length = writer.length;
    this.#tail.file.write(this.#offset, writer.bytes, length);
    this.#offset += length;
    this.writtenBytes += length;
    if (writer.bytes.length > WAL_RETAINED_BUFFER_BYTES) {
      writer.exchange(new Uint8Array(INITIAL_BUFFER_BYTES));
    } else writer.clear();
  }

  #measured(startMs: number, writtenMs: number): void {
    this.lastWriteMs = writtenMs - startMs;
    this.lastSyncMs = this.#nowMs() - startMs;
    this.syncsCount++;
  }

  /** Capacity of the next segment. */
  get #nextRoomBytes(): number {
    return Math.min(this.#segmentBytes, 2 * this.#roomBytes);
  }

  #prepareNext(): void {
    const roomBytes = this.#nextRoomBytes;
    const filled = (this.#offset - this.#firstOffset) / (this.#roomBytes - this.#firstOffset);
    const allowedBytes = Math.ceil(roomBytes * Math.min(1, filled * WAL_FILL_PACE));
    this.#preparer.advance({ allowedBytes, roomBytes });
  }

  #startSync(): void {
    const callbacks = this.#waiting;
    this.#waiting = [];
    this.#isSyncing = true;
    if (!this.#needsSync) {
      queueMicrotask(() => this.#finishSync(callbacks, null));
      return;
    }
    this.#needsSync = false;
    this.synced.syncStarted();
    const startMs = this.#nowMs();
    try {
      // The write only copies into the page cache; the sync is what waits for the disk.
      this.#writePending();
    } catch (error) {
      const failure = this.#fail(error);
      queueMicrotask(() => this.#finishSync(callbacks, failure));
      return;
    }
    const writtenMs = this.#nowMs();
    this.#tail.file.syncAsync((error) => {
      if (error !== null) {
        this.#finishSync(callbacks, this.#fail(error));
        return;
      }
      this.#measured(startMs, writtenMs);
      if (this.#nextName === null) {
        this.#prepareNext();
        this.#finishSync(callbacks, null);
      } else {
        runAsync(this.#cut(this.#nextName), (cutError) => {
          this.#finishSync(callbacks, cutError === null ? null : this.#fail(cutError));
        });
      }
    });
  }

  #finishSync(callbacks: readonly ((error: Error | null) => void)[], error: Error | null): void {
    if (error === null) this.synced.syncSucceeded();
    this.#isSyncing = false;
    // Start the next sync before running the callbacks, so that the disk I/O overlaps with them.
    if (error === null && this.#waiting.length > 0) this.#startSync();
    else if (this.#isClosed) {
      try {
        this.#closeFiles();
      } catch (closeError) {
        // close() has already returned, so the error cannot be thrown to its caller. The data that
        // the callbacks are waiting for is durable.
        this.#fail(closeError);
      }
    }
    for (const callback of callbacks) callback(error);
    if (error !== null) {
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const callback of waiting) callback(error);
    }
  }

  /**
   * Encodes the next segment's header before any further records are appended. This must happen as
   * soon as the current segment is full, because the header is part of the checksum chain.
   */
  #planCut(): void {
    this.#nextName = segmentName({
      sequence: this.#tail.sequence + 1,
      index: this.#lastIndex + 1,
    });
    this.#writer.checksum();
    this.#writer.metadata(this.#metadata);
    if (this.#state !== null) this.#writer.state(this.#state);
    this.#isStateHeldBack = false;
  }

  /** Seals the current segment and continues in the next, which is named only when it has a header. */
  *#cut(name: SegmentName): SyncSteps {
    this.#tail.file.truncate(this.#offset);
    yield this.#tail.file;
    const next = this.#preparer.take() ?? this.#preparer.createNow();
    const length = this.#writeHead(next);
    yield next;
    this.#fileSystem.rename({ from: next.path, to: join(this.#directory, name.name) });
    yield syncableDirectory(this.#fileSystem, this.#directory);
    this.#continueIn(name, next, length);
  }

  /** Writes the header and any records appended after it to the start of the next segment. */
  #writeHead(next: OpenFile): number {
    const length = this.#writer.length;
    next.write(0, this.#writer.bytes, length);
    this.writtenBytes += length;
    this.#writer.clear();
    return length;
  }

  #continueIn(name: SegmentName, file: OpenFile, length: number): void {
    file.renamedTo(join(this.#directory, name.name));
    this.#held.push({ ...name, file });
    this.#roomBytes = this.#nextRoomBytes;
    this.#offset = length;
    this.#firstOffset = length;
    this.#nextName = null;
  }
}
