/**
 * Keeps a store that a snapshot replaces before a quorum has confirmed its history. Members that
 * lost their data can form a quorum, and would otherwise overwrite the only good copy.
 */

import type { Clock, Timers } from "@kvorum/base";
import { type KeptStore, keepStore, StorageError } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { Disk } from "../disk/disk.ts";
import type { GuardedInstall } from "../snapshots/incoming-snapshots.ts";
import type { Relation } from "./history-comparison.ts";
import { DivergedHistory, type HistoryMonitor, STARTUP_WAIT_MS } from "./history-monitor.ts";

export interface StoreKeeperOptions {
  readonly id: bigint;
  readonly disk: Pick<Disk, "directory" | "fileSystem"> & {
    readonly store: { readonly revision: number };
    readonly backend: Pick<Disk["backend"], "flush">;
  };
  readonly monitor: Pick<HistoryMonitor, "comparePrefix" | "isConfirmed">;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly failed: (error: unknown) => void;
}

export class StoreKeeper {
  readonly #options: StoreKeeperOptions;
  /** Whether the store is still the one that the member was started with. */
  #isOriginal = true;

  constructor(options: StoreKeeperOptions) {
    this.#options = options;
  }

  /** Call when a snapshot starts to arrive, so that the comparison runs during the transfer. */
  arriving(senderId: bigint): GuardedInstall {
    const { disk, monitor, clock, failed } = this.#options;
    const isAtRisk = this.#isOriginal && !monitor.isConfirmed && disk.store.revision > 1;
    const deadlineMs = clock.monotonicMs() + STARTUP_WAIT_MS;
    const compared = new Promise<Relation>((resolve) => {
      if (isAtRisk) monitor.comparePrefix(senderId).then(resolve, failed);
      else resolve("same");
    });
    return async (install) => {
      const relation = await this.#until(deadlineMs, compared);
      const differs = relation === "differs";
      const kept = relation === "same" ? null : await this.#keep(differs);
      if (kept !== null && "reason" in kept && differs) {
        const reason = `the leader has other keys, and its snapshot would destroy this member's (${kept.reason})`;
        failed(new DivergedHistory(this.#options.id, reason));
        return false;
      }
      const isAccepted = install();
      if (isAccepted) {
        this.#isOriginal = false;
        if (kept !== null) this.#report(kept, differs);
      } else if (kept !== null && "path" in kept) disk.fileSystem.remove(kept.path);
      return isAccepted;
    };
  }

  /** Only a complete snapshot sets the timer, because a shutdown does not wait for an aborted one. */
  async #until(deadlineMs: number, compared: Promise<Relation>): Promise<Relation> {
    const { clock, timers } = this.#options;
    const late = Promise.withResolvers<Relation>();
    const waitMs = Math.max(0, deadlineMs - clock.monotonicMs());
    const timer = timers.after(waitMs, () => late.resolve("unknown"));
    const relation = await Promise.race([compared, late.promise]);
    timer.cancel();
    return relation;
  }

  async #keep(differs: boolean): Promise<KeptStore | null> {
    const { disk } = this.#options;
    await new Promise<void>((resolve, reject) => {
      disk.backend.flush((error) => (error === null ? resolve() : reject(error)));
    });
    try {
      return keepStore(disk.fileSystem, disk.directory.path, { differs });
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { reason: error.message };
    }
  }

  #report(kept: KeptStore, differs: boolean): void {
    const { logger } = this.#options;
    if ("reason" in kept) logger.warn("cannot keep the store that a snapshot replaces", kept);
    else if (differs) logger.error("kept a store whose keys differ from the leader's", kept);
    else logger.info("kept a store that could not be compared with the leader's", kept);
  }
}
