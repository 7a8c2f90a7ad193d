/** What a member counts and times. Names, labels and bounds are the server's table's. */

import type { Counter, Gauge, Histogram, Labelled } from "@kvorum/telemetry";

export interface MemberMetrics {
  readonly leaderChanges: Counter;
  readonly heartbeatSendFailures: Counter;
  readonly proposalsFailed: Counter;
  readonly learnerPromoteSuccesses: Counter;
  /** By reason. */
  readonly learnerPromoteFailures: Labelled<Counter>;
  /** By version of the API, operation and success. */
  readonly applyDuration: Labelled<Histogram>;
  readonly slowApplies: Counter;
  readonly walFsyncDuration: Histogram;
  /** Both by cause; see LoopHolds. */
  readonly loopHoldDuration: Labelled<Histogram>;
  readonly longestLoopHold: Labelled<Gauge>;
  readonly backendCommitDuration: Histogram;
  readonly backendDefragDuration: Histogram;
  readonly defragInflight: Gauge;
  readonly snapshotApplyInProgress: Gauge;
  readonly snapDbFsyncDuration: Histogram;
  readonly snapDbSaveDuration: Histogram;
}
