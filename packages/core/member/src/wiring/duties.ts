/** Creates the tasks that a member starts without a request. */

import { BackgroundTasks } from "../background/background-tasks.ts";
import { ClusterDuties } from "../cluster/cluster-duties.ts";
import { KeyspaceExpiry } from "../leases/keyspace-expiry.ts";
import { LeaseExpiry } from "../leases/lease-expiry.ts";
import { ApplyTiming } from "../log/apply-timing.ts";
import type { MemberContext } from "./context.ts";
import type { LogParts } from "./log.ts";
import type { PeerParts } from "./peers.ts";
import type { RequestParts } from "./requests.ts";

export function createDuties(
  context: MemberContext,
  { checkpoints, loop }: LogParts,
  { leadership, releases, recentLog, walCatchUp }: PeerParts,
  { appliedLog, leaseCheckpoints, proposer, reads }: RequestParts,
) {
  const { logger, metrics, settings, stops, store } = context;
  const shared = { ...context, leadership, loop, proposer, reads, releases };
  const background = new BackgroundTasks({
    ...shared,
    appliedLog,
    checkpoints,
    recentLog,
    walCatchUp,
  });
  const written = (): void => background.commits.touch();
  const isUrgent = settings.priorityRequests ?? false;
  return {
    background,
    duties: stops.tasks.use(new ClusterDuties({ ...shared, written })),
    leaseExpiry: stops.tasks.use(
      new LeaseExpiry({ ...shared, checkpoints: leaseCheckpoints, isUrgent }),
    ),
    keyspaceExpiry: stops.tasks.use(new KeyspaceExpiry({ ...shared, keyspace: store.keyspace })),
    applyTiming: new ApplyTiming(metrics, { slowMs: settings.warningApplyDurationMs, logger }),
  };
}
