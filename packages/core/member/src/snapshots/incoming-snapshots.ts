/**
 * Receives a snapshot from the leader. The database is written to a file, verified, and converted
 * to a Kvorum store next to the current store. Only then is the snapshot offered to raft through
 * the effect loop. If raft accepts the snapshot, the loop installs the new store. Otherwise the new
 * store is deleted. docs/spec/peer-protocol.md 7; docs/spec/disk-format.md 3.8.
 */

import { join } from "node:path";
import { BackgroundSync, type Clock, formatSize, messageOf, type Timers } from "@kvorum/base";
import { SnapshotRejected, type SnapshotSink } from "@kvorum/peer";
import type { raftpb } from "@kvorum/proto";
import {
  type BackendEngine,
  BlockChecksums,
  type BuiltStore,
  type OpenFile,
} from "@kvorum/storage";
import { decodeSnapshotTree, type SnapshotTree, type StoredIndex } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { MemberMetrics } from "../common/member-metrics.ts";
import type { Disk } from "../disk/disk.ts";
import type { FileJobs } from "../disk/file-jobs.ts";
import { loadIndex } from "../disk/long-steps.ts";
import type { StoreReplacement } from "../disk/store-replacement.ts";
import type { EffectLoop } from "../log/effect-loop.ts";

/** Protects the current store, and calls `install`. Both return whether Raft accepted the snapshot. */
export type GuardedInstall = (install: () => boolean) => Promise<boolean>;

export interface IncomingSnapshotsOptions {
  readonly disk: Disk;
  readonly files: FileJobs;
  readonly engine: BackendEngine;
  readonly logger: Logger;
  readonly loop: Pick<EffectLoop, "takeSnapshot" | "isReplacingStore">;
  readonly replacement: Pick<StoreReplacement, "isFlushing">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly hashSeed: number;
  readonly metrics: Pick<MemberMetrics, "snapDbFsyncDuration" | "snapDbSaveDuration">;
  readonly snapshotArriving: (senderId: bigint) => GuardedInstall;
}

interface Arriving {
  readonly index: number;
  readonly isCopy: boolean;
  /** Final path of the received database. */
  readonly path: string;
  /** The v2 tree from the message; null if the database contains that data. */
  readonly tree: SnapshotTree | null;
  readonly guardedInstall: GuardedInstall;
}

export class IncomingSnapshots {
  readonly #options: IncomingSnapshotsOptions;
  #arriving: Arriving | null = null;
  #arrivalsCount = 0;
  #hasStopped = false;

  constructor(options: IncomingSnapshotsOptions) {
    this.#options = options;
  }

  get isReceiving(): boolean {
    return this.#arriving !== null;
  }

  /**
   * Starts receiving a snapshot.
   * @param format - the database format; null for a bbolt file.
   * @throws SnapshotRejected
   */
  open(message: raftpb.Message, format: string | null): SnapshotSink {
    const metadata = message.snapshot?.metadata;
    if (metadata == null || metadata.index === 0 || metadata.confState === null) {
      throw new SnapshotRejected("the message contains no snapshot");
    }
    if (this.#hasStopped) throw new SnapshotRejected("server stopped");
    const { disk, engine, loop, replacement } = this.#options;
    // A duplicate has the file name of the previous database, which is needed until the flush ends.
    if (this.#arriving !== null || loop.isReplacingStore || replacement.isFlushing) {
      throw new SnapshotRejected("another snapshot is being received");
    }
    if (format !== null && format !== engine.copies?.format) {
      throw new SnapshotRejected(`unsupported database format ${format}`);
    }
    const { index } = metadata;
    const arriving: Arriving = {
      index,
      isCopy: format !== null,
      path:
        format === null
          ? disk.snapshotFiles.databasePath(index)
          : disk.snapshotFiles.copyPath(index),
      tree: treeOf(message.snapshot!),
      guardedInstall: this.#options.snapshotArriving(message.from),
    };
    const path = join(disk.directory.snapDirectory, `tmp-receive-${++this.#arrivalsCount}`);
    const file = disk.fileSystem.open(path, "create");
    this.#arriving = arriving;
    const startMs = this.#options.clock.monotonicMs();
    let offset = 0;
    // Compute checksums only for bbolt files, which have none. Records in Kvorum's format already
    // have checksums.
    const checksums = arriving.isCopy ? null : new BlockChecksums();
    const sync = new BackgroundSync(file);
    let isAbandoned = false;
    const abandon = (): void => {
      if (isAbandoned) return;
      isAbandoned = true;
      file.close();
      if (disk.fileSystem.status(path) !== null) disk.fileSystem.remove(path);
      this.#arriving = null;
    };
    return {
      write: (chunk) => {
        file.write(offset, chunk);
        checksums?.add(chunk);
        offset += chunk.length;
        void sync.wrote(offset);
      },
      finish: async () => {
        try {
          await this.#options.files.run(async (signal) => {
            await this.#keep(file, path, { arriving, checksums, sync });
            const tookMs = this.#options.clock.monotonicMs() - startMs;
            this.#options.metrics.snapDbSaveDuration.observe(tookMs / 1000);
            this.#options.logger.info("saved database snapshot to disk", {
              path: arriving.path,
              bytes: offset,
              size: formatSize(offset),
            });
            await this.#build(arriving, message, signal);
          });
        } catch (error) {
          abandon();
          throw error;
        }
      },
      abort: abandon,
    };
  }

  stop(): void {
    this.#hasStopped = true;
  }

  /** Syncs the file and renames it to the path that recovery looks for. */
  async #keep(
    file: OpenFile,
    path: string,
    {
      arriving,
      checksums,
      sync,
    }: { arriving: Arriving; checksums: BlockChecksums | null; sync: BackgroundSync },
  ): Promise<void> {
    const { disk, clock, metrics } = this.#options;
    const startMs = clock.monotonicMs();
    await sync.finish();
    metrics.snapDbFsyncDuration.observe((clock.monotonicMs() - startMs) / 1000);
    file.close();
    // If the member crashes before the store is replaced, the file may stay on disk for a long time
    // before the member restarts.
    if (checksums !== null) disk.snapshotFiles.saveChecksums(arriving.path, checksums.finish());
    disk.fileSystem.rename({ from: path, to: arriving.path });
    disk.fileSystem.syncDirectory(disk.directory.snapDirectory);
  }

  async #build(arriving: Arriving, message: raftpb.Message, signal: AbortSignal): Promise<void> {
    const { disk, engine, loop, logger } = this.#options;
    const { index, isCopy, path, tree } = arriving;
    const directory = disk.directory.snapDirectory;
    let built: BuiltStore | null = null;
    let isTaken = false;
    try {
      built = arriving.isCopy
        ? await engine.copies!.take({ path, directory, signal })
        : await engine.build({ path, directory, signal });
      const copy = await engine.inspect?.(built);
      let keyIndex: StoredIndex | undefined;
      try {
        keyIndex = copy && (await loadIndex(copy.view, path, this.#options, signal));
      } finally {
        await copy?.close();
      }
      if (this.#hasStopped) throw new SnapshotRejected("server stopped");
      if (built.appliedIndex > index) {
        throw new SnapshotRejected(
          `the database is at index ${built.appliedIndex}, but its message is at ${index}`,
        );
      }
      const arrived = { index, built, keyIndex, isCopy, tree };
      isTaken = await arriving.guardedInstall(
        () => !this.#hasStopped && loop.takeSnapshot(message, arrived),
      );
    } finally {
      if (!isTaken) {
        built?.discard();
        disk.snapshotFiles.removeDatabase(path);
      }
    }
    this.#arriving = null;
    // Raft already has the entries, or follows a different leader.
    if (!isTaken) logger.info("ignored snapshot", { "snapshot-index": index });
  }
}

/**
 * Decodes the v2 tree, from which releases before 3.6 read their membership.
 * @throws SnapshotRejected
 */
function treeOf(snapshot: raftpb.Snapshot): SnapshotTree | null {
  if (snapshot.data === null || snapshot.data.length === 0) return null;
  let tree: SnapshotTree;
  try {
    tree = decodeSnapshotTree(snapshot.data);
  } catch (error) {
    throw new SnapshotRejected(messageOf(error));
  }
  return tree.members.length === 0 ? null : tree;
}
