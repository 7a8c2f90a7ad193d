/**
 * Takes log snapshots. A snapshot is due once enough entries have been applied since the previous
 * snapshot and are durable in the backend. A `.snap` file is written first, and then a WAL snapshot
 * record for the same index. Earlier data is no longer needed for recovery, so WAL segments are
 * released and old files are removed. docs/spec/apply.md 9; docs/spec/disk-format.md 3.8, 3.9 and
 * 4.
 *
 * The record uses the backend's durable index, not the in-memory applied index, so it never refers
 * to state that the backend could lose.
 */

import { assert, type Clock } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { type LogRetention, purgeSegments } from "@kvorum/storage";
import { encodeSnapshotTree, memberIdText } from "@kvorum/store";
import { type Logger, startTimer } from "@kvorum/telemetry";
import type { MemberMetrics } from "../common/member-metrics.ts";
import type { MemberSettings } from "../common/member-options.ts";
import type { Disk } from "../disk/disk.ts";

/** Interval between checks for files to purge. */
export const PURGE_INTERVAL_MS = 30_000;
/** Files are also purged after this many bytes of WAL, so that heavy writes do not fill the disk. */
export const PURGE_INTERVAL_BYTES = 128 << 20;
/** Minimum interval between snapshots in milliseconds, because each costs several syncs. */
const MIN_INTERVAL_MS = 1000;
/** A snapshot is also due after this many bytes of WAL, which limits what a startup has to read. */
const MAX_LOG_BYTES = 128 << 20;

export interface SnapshotsOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly settings: Pick<
    MemberSettings,
    "snapshotCount" | "maxWalFiles" | "maxSnapshotFiles" | "snapshotIntervals"
  >;
  readonly logger: Logger;
  readonly metrics: Pick<
    MemberMetrics,
    "snapMarshalDuration" | "snapFsyncDuration" | "snapSaveDuration"
  >;
  /**
   * Returns the configuration at an applied index, or null if the configuration has changed since
   * that index.
   */
  readonly confStateAt: (index: number) => raftpb.ConfState | null;
  /** Called when the log has a snapshot record to sync. */
  readonly recorded: () => void;
  readonly guarded: (action: () => void) => void;
  readonly failed: (error: Error) => void;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  #lastIndex: number;
  #lastWrittenBytes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  /**
   * The first index of each term whose applied entries may still be looked up, in ascending order.
   */
  readonly #terms: { readonly index: number; readonly term: number }[];
  /**
   * A snapshot whose WAL record is not durable yet. A sync that started before the record was
   * written does not make the record durable.
   */
  #pending: { readonly index: number; syncs: number } | null = null;
  #isSaving = false;
  #hasStopped = false;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    const { log, snapshot } = options.disk;
    this.#lastIndex = snapshot.index;
    const index = log.firstIndex() - 1;
    this.#terms = [{ index, term: log.term(index) as number }];
  }

  /** Records that entries up to `index` of `term` were applied. */
  applied(index: number, term: number): void {
    if (this.#terms[this.#terms.length - 1]!.term !== term) this.#terms.push({ index, term });
  }

  /**
   * Call when the leader's snapshot is written to the log. Any local snapshot that is still being
   * saved is older. It must not be recorded after the leader's snapshot, because recovery starts at
   * the last record.
   */
  superseded(index: number): void {
    this.#lastIndex = index;
  }

  /** Call after the store was replaced by a snapshot whose record is durable in the log. */
  installed({ index, term }: { index: number; term: number }): void {
    this.#lastIndex = index;
    this.#terms.splice(0, this.#terms.length, { index, term });
    this.#pending = null;
    this.#options.disk.wal.release(index);
  }

  /**
   * Whether enough entries were applied for a snapshot, but `check` has not been able to start it
   * yet.
   */
  get isPostponed(): boolean {
    return this.#isDueAt(this.#options.disk.store.appliedIndex);
  }

  #isDueAt(index: number): boolean {
    const { disk, settings } = this.#options;
    const isLong = disk.wal.writtenBytes - this.#lastWrittenBytes >= MAX_LOG_BYTES;
    return index - this.#lastIndex >= (isLong ? 1 : Math.max(1, settings.snapshotCount));
  }

  /** Starts a snapshot if one is due. Cheap; called after each batch of the backend. */
  check(): void {
    const { disk, clock, settings, confStateAt } = this.#options;
    const index = disk.backend.durableAppliedIndex;
    if (!this.#isDueAt(index)) return;
    if (this.#isSaving || this.#pending !== null) return;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lastMs < (settings.snapshotIntervals?.minMs ?? MIN_INTERVAL_MS)) return;
    const confState = confStateAt(index);
    if (confState === null) return;
    this.#options.logger.info("triggering snapshot", {
      "local-member-id": memberIdText(disk.memberId),
      "local-member-applied-index": index,
      "local-member-snapshot-index": this.#lastIndex,
      "local-member-snapshot-count": settings.snapshotCount,
      "snapshot-forced": false,
    });
    const term = this.#termAt(index);
    this.#lastIndex = index;
    this.#lastMs = nowMs;
    this.#lastWrittenBytes = disk.wal.writtenBytes;
    this.#save({ index, term, confState });
  }

  #save(metadata: { index: number; term: number; confState: raftpb.ConfState }): void {
    const { disk, clock, metrics, guarded, failed } = this.#options;
    this.#isSaving = true;
    const saved = startTimer(metrics.snapSaveDuration, clock);
    const encoded = startTimer(metrics.snapMarshalDuration, clock);
    const { members } = disk.store;
    const data = encodeSnapshotTree({
      members: members.list,
      removedIds: members.removedIds,
      clusterVersion: members.clusterVersion,
    });
    encoded();
    const synced = startTimer(metrics.snapFsyncDuration, clock);
    disk.snapshotFiles.saveAsync({ data, metadata }, (error) => {
      synced();
      saved();
      this.#isSaving = false;
      if (this.#hasStopped) return;
      if (error === null) guarded(() => this.#record(metadata));
      else failed(error);
    });
  }

  /** Prevents any further snapshot records. */
  stop(): void {
    this.#hasStopped = true;
  }

  /** Writes the snapshot record to the log. The snapshot file must already be durable. */
  #record(snapshot: { index: number; term: number; confState: raftpb.ConfState }): void {
    const { disk, logger, recorded } = this.#options;
    const { index, confState } = snapshot;
    if (index < this.#lastIndex) return;
    assert(this.#pending === null, "the previous snapshot record is not durable yet");
    disk.wal.saveSnapshot(snapshot);
    this.#pending = { index, syncs: disk.wal.isSyncing ? 2 : 1 };
    recorded();
    const inMemory = Math.max(index, disk.log.firstIndex() - 1);
    disk.log.createSnapshot(inMemory, { confState, data: null });
    logger.info("saved snapshot to disk", { "snapshot-index": index });
  }

  /**
   * Call after each log sync. Once a snapshot's record is durable, releases the WAL segments that
   * precede it.
   */
  afterSync(): void {
    const pending = this.#pending;
    if (pending === null || --pending.syncs > 0) return;
    this.#pending = null;
    this.#options.disk.wal.release(pending.index);
  }

  purge(retentions: readonly LogRetention[] = []): void {
    const { disk, settings } = this.#options;
    if (settings.maxWalFiles > 0) {
      purgeSegments({
        fileSystem: disk.fileSystem,
        directory: disk.directory.walDirectory,
        keep: settings.maxWalFiles,
        retentions,
      });
    }
    if (settings.maxSnapshotFiles > 0) disk.snapshotFiles.purge(settings.maxSnapshotFiles);
  }

  #termAt(index: number): number {
    const terms = this.#terms;
    while (terms.length > 1 && terms[1]!.index <= index) terms.shift();
    assert(terms[0]!.index <= index, "the term of the snapshot index is no longer known");
    return terms[0]!.term;
  }
}
