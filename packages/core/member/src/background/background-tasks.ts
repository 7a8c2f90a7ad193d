/**
 * A member's background maintenance: backend commits, log snapshots, key index checkpoints,
 * deletion of compacted revisions, auto-compaction, record verification, and watcher catch-up.
 */

import type { Clock, StopStack, TimerHandle } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { RequestField, scrubRecords } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Leading } from "../common/interfaces.ts";
import { NEAR_QUOTA_BYTES, NEAR_QUOTA_SHARE } from "../common/limits.ts";
import type { MemberMetrics } from "../common/member-metrics.ts";
import type { MemberSettings } from "../common/member-options.ts";
import { BackendCommits } from "../disk/backend-commits.ts";
import type { Disk } from "../disk/disk.ts";
import type { AppliedLog } from "../log/applied-log.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { Proposer } from "../log/proposer.ts";
import type { ConfStateAt, RecentLog } from "../snapshots/recent-log.ts";
import { PURGE_INTERVAL_BYTES, PURGE_INTERVAL_MS, Snapshots } from "../snapshots/snapshots.ts";
import type { WalCatchUp } from "../snapshots/wal-catch-up.ts";
import { AutoCompaction } from "./auto-compaction.ts";
import { CatchUp } from "./catch-up.ts";
import { CompactionJobs } from "./compaction-jobs.ts";
import type { IndexCheckpoints } from "./index-checkpoints.ts";
import { KeyspaceCleaning } from "./keyspace-cleaning.ts";
import type { PacedTaskOptions } from "./paced-task.ts";
import { RecordScrub } from "./record-scrub.ts";
import { ReplayPacing } from "./replay-pacing.ts";

export interface BackgroundTasksOptions extends PacedTaskOptions {
  readonly disk: Disk;
  readonly settings: MemberSettings;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: MemberMetrics;
  readonly checkpoints: IndexCheckpoints;
  readonly leadership: Leading;
  /**
   * Used to propose auto-compactions without waiting for the result. The next periodic check
   * detects whether they succeeded.
   */
  readonly proposer: Pick<Proposer, "proposeQuietly">;
  readonly walCatchUp: Pick<WalCatchUp, "retentions">;
  readonly recentLog: RecentLog;
  readonly loop: Pick<EffectLoop, "schedule" | "settledIndex">;
  readonly appliedLog: Pick<AppliedLog, "retentions">;
  readonly failed: (error: unknown) => void;
  readonly stops: { readonly tasks: StopStack; readonly afterLoop: StopStack };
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
  readonly #confStateAt: ConfStateAt = (index) =>
    index < this.#confIndex ? null : this.#confState();

  constructor(options: BackgroundTasksOptions) {
    this.#options = options;
    const { checkpoints, disk, leadership, loop, proposer, settings, stops } = options;
    const { backend, store } = disk;
    const commit = (): void => this.commits.commitDeletions();
    const isNearQuota = (): boolean =>
      store.quotaBytes - backend.sizeBytes < NEAR_QUOTA_BYTES ||
      backend.sizeBytes > store.quotaBytes * (1 - NEAR_QUOTA_SHARE);
    const shared = { ...options, backend, store, commit };
    this.#confIndex = disk.snapshot.index;
    this.snapshots = stops.tasks.use(
      new Snapshots({
        ...shared,
        confStateAt: this.#confStateAt,
        // Schedule the effect loop, because the WAL has a new record to sync.
        recorded: () => loop.schedule(),
      }),
    );
    // Applying entries requires commits, so they stop after the loop.
    this.commits = stops.afterLoop.use(
      new BackendCommits({
        ...shared,
        wal: disk.wal,
        isAwaited: () => this.snapshots.isPostponed || checkpoints.isPending || isNearQuota(),
        committed: () => {
          this.#observeCommits();
          this.snapshots.check();
          // Check again when this commit is durable, even if no more writes arrive.
          if (this.snapshots.isPostponed || checkpoints.isPending) this.commits.commitLater();
          checkpoints.check();
          const isPurgeDue = disk.wal.writtenBytes - this.#purgedAtBytes >= PURGE_INTERVAL_BYTES;
          if (isPurgeDue && this.#purgeTimer !== null) this.#armPurge(0);
        },
      }),
    );
    this.catchUp = stops.tasks.use(new CatchUp({ ...shared, hub: store.watchHub }));
    this.compactions = stops.tasks.use(new CompactionJobs(shared));
    this.pacing = stops.tasks.use(new ReplayPacing({ ...shared, compactions: this.compactions }));
    this.#keyspaceCleaning = stops.tasks.use(
      new KeyspaceCleaning({ ...shared, keyspace: store.keyspace }),
    );
    const newPass = () =>
      scrubRecords(backend, Math.min(store.revision, backend.firstPendingRevision - 1));
    this.#scrub = stops.tasks.use(new RecordScrub({ ...shared, newPass }));
    this.#autoCompaction =
      settings.autoCompaction === null
        ? null
        : new AutoCompaction({
            ...shared,
            policy: settings.autoCompaction,
            compact: (revision) => {
              const request = etcdserverpb.encodeCompactionRequest({ revision });
              proposer.proposeQuietly(RequestField.COMPACTION, request);
            },
            isLeader: () => leadership.isLeader,
            revision: () => store.revision,
            compactRevision: () => store.compactRevision,
          });
    stops.tasks.defer(() => this.#autoCompaction?.stop());
    stops.tasks.defer(() => {
      this.#purgeTimer?.cancel();
      this.#purgeTimer = null;
    });
  }

  start(): void {
    this.#autoCompaction?.start();
    this.#scrub.start();
    this.compactions.wake();
    this.#armPurge();
  }

  tick(): void {
    const { disk, recentLog } = this.#options;
    disk.wal.tick();
    // A sync may have settled entries that were applied earlier.
    this.#trimLog();
    recentLog.tick(this.#confStateAt);
    this.#observeCommits();
  }

  configurationChanged(index: number): void {
    this.#confIndex = index;
  }

  batchApplied(): void {
    this.#trimLog();
    this.commits.touch();
    this.#keyspaceCleaning.wake();
    if (this.#options.disk.store.watchHub.slowWatchersCount > 0) this.catchUp.wake();
  }

  /** Call after the leader's snapshot has replaced all local state. */
  storeReplaced(snapshot: { readonly index: number; readonly term: number }): void {
    this.#confIndex = snapshot.index;
    this.snapshots.installed(snapshot);
    this.#options.recentLog.restart(snapshot);
    this.#scrub.restart();
    this.compactions.wake();
    this.catchUp.wake();
  }

  #trimLog(): void {
    const { loop, recentLog } = this.#options;
    recentLog.applied(loop.settledIndex, this.#confStateAt);
  }

  #armPurge(
    delayMs = this.#options.settings.snapshotIntervals?.purgeMs ?? PURGE_INTERVAL_MS,
  ): void {
    const { appliedLog, guarded, timers, walCatchUp } = this.#options;
    this.#purgeTimer?.cancel();
    this.#purgedAtBytes = this.#options.disk.wal.writtenBytes;
    this.#purgeTimer = timers.after(delayMs, () => {
      this.#armPurge();
      guarded(() => this.snapshots.purge([...appliedLog.retentions, ...walCatchUp.retentions()]));
    });
  }

  /** Records the duration of the backend's latest commit, once per commit. */
  #observeCommits(): void {
    const { disk, metrics } = this.#options;
    const { commitsCount, lastCommitMs } = disk.backend;
    if (commitsCount === this.#observedCommits) return;
    this.#observedCommits = commitsCount;
    metrics.backendCommitDuration.observe(lastCommitMs / 1000);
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
