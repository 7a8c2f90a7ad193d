/** What an operator, or a service on a client's behalf, has a member do with its stored state. */

import type { ClusterDuties } from "./cluster/cluster-duties.ts";
import type { MemberWorld } from "./common/member-options.ts";
import { type ExportedDatabase, exportDatabase } from "./disk/database-export.ts";
import { defragment } from "./disk/defragmentation.ts";
import type { Disk } from "./disk/disk.ts";
import type { FileJobs } from "./disk/file-jobs.ts";
import type { Upkeep } from "./upkeep/upkeep.ts";

export interface Maintenance {
  /** Is there room for a write of this cost? Raises the NOSPACE alarm through the log if not. */
  admitWrite(costBytes: number): boolean;
  /**
   * The store as a bbolt file; to be closed. Rejects with a StorageError where there is no room for
   * it, and with the signal's reason once that is aborted: nobody wants it any more.
   */
  exportDatabase(signal?: AbortSignal): Promise<ExportedDatabase>;
  /** Requests are served meanwhile. Rejects with a RequestError; the old file is then kept. */
  defragment(): Promise<void>;
  /** Calls back once the deletions of a compaction are committed. */
  whenCompacted(revision: number, done: () => void): void;
  /** A watcher may have history to read, or a blocked one has room again. */
  wakeCatchUp(): void;
}

export interface StateMaintenanceOptions {
  readonly disk: Disk;
  readonly files: FileJobs;
  readonly upkeep: Upkeep;
  readonly duties: ClusterDuties;
  readonly world: MemberWorld;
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

  exportDatabase(unwanted?: AbortSignal): Promise<ExportedDatabase> {
    const { disk, files, world } = this.#options;
    return files.run((stopping) => {
      const signal = unwanted === undefined ? stopping : AbortSignal.any([stopping, unwanted]);
      return exportDatabase(disk, { timers: world.timers, signal });
    });
  }

  defragment(): Promise<void> {
    return defragment(this.#options.disk, this.#options.world);
  }

  whenCompacted(revision: number, done: () => void): void {
    this.#options.upkeep.compactions.whenDone(revision, done);
  }

  wakeCatchUp(): void {
    this.#options.upkeep.catchUp.wake();
  }
}
