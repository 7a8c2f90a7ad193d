/** Maintenance operations on a member's stored state, for operators and client-facing services. */

import { joinSignals } from "@kvorum/base/system";
import type { StoredHash } from "@kvorum/store";
import { startTimer, timedJob } from "@kvorum/telemetry";
import type { BackgroundTasks } from "./background/background-tasks.ts";
import type { ClusterDuties } from "./cluster/cluster-duties.ts";
import { type DefragReliefOptions, startDefragRelief } from "./cluster/defrag-relief.ts";
import type { MemberEnvironment } from "./common/member-options.ts";
import { onClose } from "./disk/database-export.ts";
import { type StreamedDatabase, streamDatabase } from "./disk/database-stream.ts";
import { defragment } from "./disk/defragmentation.ts";
import type { Disk } from "./disk/disk.ts";
import type { FileJobs } from "./disk/file-jobs.ts";
import type { PacedHashes } from "./divergence/paced-hashes.ts";

export interface Maintenance {
  /** Whether a write of this cost fits the quota. If not, proposes the NOSPACE alarm. */
  admitWrite(costBytes: number): boolean;
  /** Returns the job that computes the hash for a peer's corruption check. */
  hashKvForPeer(revision: number): Generator<void, StoredHash>;
  /** Computes the hash for a peer's comparison of histories. See `PacedHashes.hash`. */
  pacedHash(revision: number, signal?: AbortSignal): Promise<StoredHash>;
  /**
   * Opens the store as a stream in bbolt format, which the caller must close. Aborting the signal or
   * stopping the member closes the stream.
   */
  exportDatabase(signal?: AbortSignal, withV2?: boolean): Promise<StreamedDatabase>;
  /**
   * Defragments while serving requests. On failure, rejects with a RequestError and keeps the old
   * file.
   */
  defragment(): Promise<void>;
  /**
   * Gives a pending compaction a short time to finish. Call it before `defragment`, which would
   * otherwise copy records that are about to be deleted.
   */
  drainCompaction(): Promise<void>;
  /**
   * Calls `done` once the compaction at `revision` has deleted its obsolete records and the backend
   * has committed those deletions.
   */
  whenCompacted(revision: number, done: () => void): void;
  /** Call when a watcher may have history to read, or a blocked watcher can accept events again. */
  wakeCatchUp(): void;
}

export interface StateMaintenanceOptions {
  readonly disk: Disk;
  readonly files: FileJobs;
  readonly pacedHashes: PacedHashes;
  readonly background: BackgroundTasks;
  readonly duties: ClusterDuties;
  readonly environment: MemberEnvironment;
  readonly relief: DefragReliefOptions;
}

export class StateMaintenance implements Maintenance {
  readonly #options: StateMaintenanceOptions;

  constructor(options: StateMaintenanceOptions) {
    this.#options = options;
  }

  admitWrite(costBytes: number): boolean {
    const { disk, duties } = this.#options;
    if (costBytes === 0 || disk.store.fitsQuota(costBytes)) return true;
    duties.alarms.raiseNoSpace();
    return false;
  }

  hashKvForPeer(revision: number): Generator<void, StoredHash> {
    const { disk, environment } = this.#options;
    const { clock, metrics } = environment;
    return timedJob(disk.store.hashKvForPeer(revision), metrics.hashRevDuration, clock);
  }

  pacedHash(revision: number, signal?: AbortSignal): Promise<StoredHash> {
    return this.#options.pacedHashes.hash(revision, signal);
  }

  async exportDatabase(unwanted?: AbortSignal, withV2 = false): Promise<StreamedDatabase> {
    const { disk, files, environment } = this.#options;
    const closed = startTimer(environment.metrics.backendSnapshotDuration, environment.clock);
    const database = await files.run(async (stopping) => {
      const { timers, logger } = environment;
      const { signal, part } = joinSignals(stopping, unwanted ?? stopping);
      try {
        return onClose(await streamDatabase(disk, { timers, logger, signal }, withV2), part);
      } catch (error) {
        part();
        throw error;
      }
    });
    return onClose(database, closed);
  }

  defragment(): Promise<void> {
    const { background, disk, environment, relief } = this.#options;
    return defragment(disk, environment)
      .finally(startDefragRelief(relief))
      .finally(background.pacing.suspend());
  }

  drainCompaction(): Promise<void> {
    return this.#options.background.compactions.drain();
  }

  whenCompacted(revision: number, done: () => void): void {
    this.#options.background.compactions.whenDone(revision, done);
  }

  wakeCatchUp(): void {
    this.#options.background.catchUp.wake();
  }
}
