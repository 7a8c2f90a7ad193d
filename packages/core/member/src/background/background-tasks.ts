/**
 * A member's background maintenance: backend commits, log snapshots, key index checkpoints,
 * deletion of compacted revisions, auto-compaction, record verification, and watcher catch-up.
 */

import type { TimerHandle } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { RequestField, scrubRecords } from "@kvorum/store";
import type { Failure } from "../common/failure.ts";
import type { Leading } from "../common/interfaces.ts";
import type { MemberEnvironment, MemberSettings } from "../common/member-options.ts";
import { BackendCommits } from "../disk/backend-commits.ts";
import type { Disk } from "../disk/disk.ts";
import type { AppliedLog } from "../log/applied-log.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { Proposer } from "../log/proposer.ts";
import { PURGE_INTERVAL_BYTES, PURGE_INTERVAL_MS, Snapshots } from "../snapshots/snapshots.ts";
import type { WalCatchUp } from "../snapshots/wal-catch-up.ts";
import { AutoCompaction } from "./auto-compaction.ts";
import { CatchUp } from "./catch-up.ts";
import { CompactionJobs } from "./compaction-jobs.ts";
import type { IndexCheckpoints } from "./index-checkpoints.ts";
import { KeyspaceCleaning } from "./keyspace-cleaning.ts";
import { RecordScrub } from "./record-scrub.ts";
import { ReplayPacing } from "./replay-pacing.ts";

export interface BackgroundTasksOptions {
  readonly disk: Disk;
  readonly settings: MemberSettings;
  readonly environment: Pick<MemberEnvironment, "clock" | "timers" | "logger" | "metrics">;
  readonly checkpoints: IndexCheckpoints;
  readonly leadership: Leading;
  /**
   * Used to propose auto-compactions without waiting for the result. The next periodic check
   * detects whether they succeeded.
   */
  readonly proposer: Pick<Proposer, "proposeQuietly">;
  readonly walCatchUp: Pick<WalCatchUp, "retentions">;
  readonly loop: Pick<EffectLoop, "schedule">;
  readonly appliedLog: Pick<AppliedLog, "retentions">;
  readonly failure: Failure;
}

export class BackgroundTasks {
  readonly commits: BackendCommits;
  readonly catchUp: CatchUp;
  readonly compactions: CompactionJobs;
  readonly pacing: ReplayPacing;
  readonly snapshots: Snapshots;
  readonly #keyspaceCleaning: KeyspaceCleaning;
  readonly #scrub: RecordScrub;

  readonly #options: BackgroundTasksOptions;
  readonly #autoCompaction: AutoCompaction | null;
  #purgeTimer: TimerHandle | null = null;
  #purgedAtBytes = 0;
  #observedCommits = 0;
  /** Index of the last change to raft's configuration. */
  #confIndex: number;

  constructor(options: BackgroundTasksOptions) {
    this.#options = options;
    const { checkpoints, disk, leadership, loop, proposer, settings } = options;
    const { guard: guarded, report: failed } = options.failure;
    const { clock, timers, logger, metrics } = options.environment;
    const { store } = disk;
    this.#confIndex = disk.snapshot.index;
    this.snapshots = new Snapshots({
      metrics,
      disk,
      clock,
      settings,
      logger,
      guarded,
      failed,
      isAlone: () => store.members.list.length <= 1,
      confStateAt: (index) => (index < this.#confIndex ? null : this.#confState()),
      // Schedule the effect loop, because the WAL has a new record to sync.
      recorded: () => loop.schedule(),
    });
    this.commits = new BackendCommits({
      timers,
      settings,
      guarded,
      backend: disk.backend,
      committed: () => {
        this.#observeCommits();
        this.snapshots.check();
        // Check again when this commit is durable, even if no more writes arrive.
        if (this.snapshots.isPostponed || checkpoints.isPending) this.commits.commitLater();
        checkpoints.check();
        const isPurgeDue = disk.wal.writtenBytes - this.#purgedAtBytes >= PURGE_INTERVAL_BYTES;
        if (isPurgeDue && this.#purgeTimer !== null) this.#armPurge(0);
      },
    });
    this.catchUp = new CatchUp({ hub: store.watchHub, timers, guarded });
    this.compactions = new CompactionJobs({
      metrics,
      store,
      backend: disk.backend,
      timers,
      clock,
      settings,
      guarded,
      logger,
      commit: () => this.commits.commitNow(),
    });
    this.pacing = new ReplayPacing({
      store,
      backend: disk.backend,
      compactions: this.compactions,
      timers,
      guarded,
    });
    this.#keyspaceCleaning = new KeyspaceCleaning({
      keyspace: store.keyspace,
      timers,
      guarded,
      commit: () => this.commits.commitNow(),
    });
    this.#scrub = new RecordScrub({
      store,
      timers,
      guarded,
      newPass: () =>
        scrubRecords(disk.backend, Math.min(store.revision, disk.backend.firstPendingRevision - 1)),
    });
    this.#autoCompaction =
      settings.autoCompaction === null
        ? null
        : new AutoCompaction({
            policy: settings.autoCompaction,
            clock,
            timers,
            compact: (revision) => {
              const request = etcdserverpb.encodeCompactionRequest({ revision });
              proposer.proposeQuietly(RequestField.COMPACTION, request);
            },
            isLeader: () => leadership.isLeader,
            revision: () => store.revision,
            compactRevision: () => store.compactRevision,
          });
  }

  start(): void {
    this.#autoCompaction?.start();
    this.#scrub.start();
    this.compactions.wake();
    this.#armPurge();
  }

  tick(): void {
    this.#options.disk.wal.tick();
    this.#observeCommits();
  }

  /**
   * Stops all tasks except backend commits. Applying entries still requires commits, so they run
   * until `stopCommits` is called.
   */
  stop(): void {
    this.#purgeTimer?.cancel();
    this.#purgeTimer = null;
    this.#autoCompaction?.stop();
    this.catchUp.stop();
    this.#scrub.stop();
    this.compactions.stop();
    this.pacing.stop();
    this.#keyspaceCleaning.stop();
    this.snapshots.stop();
  }

  stopCommits(): void {
    this.commits.stop();
  }

  configurationChanged(index: number): void {
    this.#confIndex = index;
  }

  /**
   * Call after an apply batch. Entries up to `settledIndex` have been reported to raft as applied.
   */
  batchApplied(settledIndex: number): void {
    this.snapshots.trimMemory(settledIndex);
    this.commits.touch();
    this.#keyspaceCleaning.wake();
    if (this.#options.disk.store.watchHub.slowWatchersCount > 0) this.catchUp.wake();
  }

  /** Call after the leader's snapshot has replaced all local state. */
  storeReplaced(snapshot: { readonly index: number; readonly term: number }): void {
    this.#confIndex = snapshot.index;
    this.snapshots.installed(snapshot);
    this.#scrub.restart();
    this.compactions.wake();
    this.catchUp.wake();
  }

  #armPurge(delayMs: number = PURGE_INTERVAL_MS): void {
    const { appliedLog, environment, failure, walCatchUp } = this.#options;
    this.#purgeTimer?.cancel();
    this.#purgedAtBytes = this.#options.disk.wal.writtenBytes;
    this.#purgeTimer = environment.timers.after(delayMs, () => {
      this.#armPurge();
      failure.guard(() =>
        this.snapshots.purge([...appliedLog.retentions, ...walCatchUp.retentions()]),
      );
    });
  }

  /** Records the duration of the backend's latest commit, once per commit. */
  #observeCommits(): void {
    const { disk, environment } = this.#options;
    const { commitsCount, lastCommitMs } = disk.backend;
    if (commitsCount === this.#observedCommits) return;
    this.#observedCommits = commitsCount;
    environment.metrics.backendCommitDuration.observe(lastCommitMs / 1000);
  }

  #confState(): raftpb.ConfState | null {
    const stored = this.#options.disk.store.confState;
    if (stored === null) return null;
    return {
      ...raftpb.createConfState(),
      voters: [...stored.voters],
      learners: [...stored.learners],
    };
  }
}
