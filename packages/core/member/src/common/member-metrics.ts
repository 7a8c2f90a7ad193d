/**
 * A member's metrics. Their names, labels and buckets are defined in the server's metrics table.
 */

import type { Counter, Gauge, Histogram, Labelled } from "@kvorum/telemetry";

export interface MemberMetrics {
  readonly leaderChanges: Counter;
  readonly heartbeatSendFailures: Counter;
  readonly proposalsFailed: Counter;
  readonly learnerPromoteSuccesses: Counter;
  /** Labeled by reason. */
  readonly learnerPromoteFailures: Labelled<Counter>;
  /** Labeled by API version, operation and success. */
  readonly applyDuration: Labelled<Histogram>;
  readonly slowApplies: Counter;
  readonly walWriteDuration: Histogram;
  readonly walFsyncDuration: Histogram;
  /**
   * `loopHoldDuration` and `longestLoopHold` are labeled by what blocked the event loop. See
   * LoopHolds.
   */
  readonly loopHoldDuration: Labelled<Histogram>;
  readonly longestLoopHold: Labelled<Gauge>;
  readonly backendCommitDuration: Histogram;
  readonly backendDefragDuration: Histogram;
  readonly defragInflight: Gauge;
  readonly snapshotApplyInProgress: Gauge;
  readonly backendSnapshotDuration: Histogram;
  readonly hashRevDuration: Histogram;
  readonly dbCompactionPause: Histogram;
  readonly dbCompactionDuration: Histogram;
  readonly dbCompactionLast: Gauge;
  readonly snapMarshalDuration: Histogram;
  readonly snapFsyncDuration: Histogram;
  readonly snapSaveDuration: Histogram;
  readonly snapDbFsyncDuration: Histogram;
  readonly snapDbSaveDuration: Histogram;
}
