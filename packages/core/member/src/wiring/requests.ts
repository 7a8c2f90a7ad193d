/** Creates the components that serve writes, reads, membership changes and leases. */

import { RequestError } from "@kvorum/proto";
import { AbsentVoter } from "../cluster/absent-voter.ts";
import { KeyspaceProposals } from "../cluster/keyspace-proposals.ts";
import { LearnerLag } from "../cluster/learner-lag.ts";
import { MembershipChanges } from "../cluster/membership-changes.ts";
import { Promotions } from "../cluster/promotions.ts";
import type { LeaderForwardingPorts } from "../leadership/leader-forwarding.ts";
import { LeaseCheckpoints } from "../leases/lease-checkpoints.ts";
import { LeaseForwarding } from "../leases/lease-forwarding.ts";
import { PendingRevocations } from "../leases/pending-revocations.ts";
import { AppliedLog } from "../log/applied-log.ts";
import { LinearizableReads } from "../log/linearizable-reads.ts";
import { Proposer } from "../log/proposer.ts";
import { LargeReads } from "../reads/large-reads.ts";
import type { MemberContext } from "./context.ts";
import type { LogParts } from "./log.ts";
import type { PeerParts } from "./peers.ts";

export type RequestParts = ReturnType<typeof createRequests>;

export function createRequests(
  context: MemberContext,
  { ids, jobs, loop, node, readIndexes, waiters }: LogParts,
  { leadership, links, releases }: PeerParts,
) {
  const { id: localId, metrics, settings, stops, store } = context;
  const { peerRequests: requests, readers = null } = context.environment;
  const { maxRequestBytes, forbidsV2Writes: isForbidden = false } = settings;
  const { members } = store;
  const appliedLog = new AppliedLog();
  const proposer = new Proposer({
    ...context,
    appliedLog,
    ids,
    loop,
    maxRequestBytes,
    proposals: waiters,
  });
  const keyspaceProposals = new KeyspaceProposals({ ...context, proposer, releases, isForbidden });
  const reads = new LinearizableReads({ ...context, loop, readIndexes, leadership });
  const largeReads = new LargeReads({ ...context, jobs, readers });
  stops.afterLoop.defer(() => largeReads.failAll(new RequestError("Stopped")));

  const cluster = { ...context, localId, members, loop, links };
  const membership = new MembershipChanges({
    ...cluster,
    ids,
    reads,
    absentVoter: new AbsentVoter({ ...cluster, node, leadership }),
    isStrict: settings.strictReconfigCheck,
  });
  stops.afterLoop.defer(() => membership.failAll(new RequestError("Stopped")));
  const way: LeaderForwardingPorts = {
    ...context,
    isLeader: () => leadership.isLeader,
    leaderUrls: () => store.members.get(loop.leaderId)?.peerUrls ?? null,
    committedIndex: () => loop.committedIndex,
    appliedIndex: () => loop.appliedIndex,
  };
  const promotions = stops.tasks.use(
    new Promotions({ localId, membership, node, requests, way, metrics }),
  );

  const leaseCheckpoints = new LeaseCheckpoints({ ...context, leadership, proposer, releases });
  const revocations = new PendingRevocations(context.disk.log, loop);
  const leases = stops.tasks.use(
    new LeaseForwarding({
      ...way,
      leaderUrls: () => store.members.get(leadership.likelyLeaderId)?.peerUrls ?? null,
      requests,
      lessor: () => store.lessor,
      isSoleLeader: () => reads.canReadNow,
      confirmLeading: (options) => reads.confirm(options),
      clearCheckpoints: (ids) => leaseCheckpoints.clear(ids),
      runSliced: (job) => new Promise((resolve, reject) => void jobs.run(job, resolve, reject)),
      stepKeys: store.readSizes.sliceKeys,
      isRevoking: (id) => revocations.has(id),
    }),
  );
  return {
    appliedLog,
    proposer,
    keyspaceProposals,
    reads,
    largeReads,
    learnerLag: new LearnerLag(reads, node, (done) => context.disk.wal.synced.wait(done)),
    membership,
    promotions,
    leases,
    leaseCheckpoints,
  };
}
