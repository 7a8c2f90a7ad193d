/**
 * Constructs a member's components in dependency order. Two circular dependencies are wired up
 * afterwards:
 * - The effect loop's event handlers (`attach` in member.ts).
 * - The transport for outgoing snapshots, which reports the outcome of each transfer.
 */

import { type Clock, Scheduler } from "@kvorum/base";
import type { PeerTransport } from "@kvorum/peer";
import type { RawNode } from "@kvorum/raft";
import type { Store } from "@kvorum/store";
import { type Logger, LoopHolds, startTimer } from "@kvorum/telemetry";
import { BackgroundTasks } from "./background/background-tasks.ts";
import { IndexCheckpoints } from "./background/index-checkpoints.ts";
import { SlicedJobs } from "./background/sliced-jobs.ts";
import { AbsentVoter } from "./cluster/absent-voter.ts";
import { ClusterDuties } from "./cluster/cluster-duties.ts";
import { KeyspaceProposals } from "./cluster/keyspace-proposals.ts";
import { LearnerLag } from "./cluster/learner-lag.ts";
import { MembershipChanges } from "./cluster/membership-changes.ts";
import { Promotions } from "./cluster/promotions.ts";
import { type MemberRemoved, SelfRemoval } from "./cluster/self-removal.ts";
import type { Failure } from "./common/failure.ts";
import { flowLimits, REQUEST_TIMEOUT_BASE_MS } from "./common/limits.ts";
import type { MemberEnvironment, MemberSettings } from "./common/member-options.ts";
import type { Disk } from "./disk/disk.ts";
import { FileJobs } from "./disk/file-jobs.ts";
import { PeerReleaseFile } from "./disk/peer-release-file.ts";
import { StoreReplacement } from "./disk/store-replacement.ts";
import { FastFailover } from "./leadership/fast-failover.ts";
import type { LeaderForwardingPorts } from "./leadership/leader-forwarding.ts";
import { Leadership } from "./leadership/leadership.ts";
import { LeadershipTransfer } from "./leadership/leadership-transfer.ts";
import { KeyspaceExpiry } from "./leases/keyspace-expiry.ts";
import { LeaseCheckpoints } from "./leases/lease-checkpoints.ts";
import { LeaseExpiry } from "./leases/lease-expiry.ts";
import { LeaseForwarding } from "./leases/lease-forwarding.ts";
import { AppliedLog } from "./log/applied-log.ts";
import { ApplyTiming } from "./log/apply-timing.ts";
import { EffectLoop } from "./log/effect-loop.ts";
import { LinearizableReads } from "./log/linearizable-reads.ts";
import { PendingRequests } from "./log/pending-requests.ts";
import { Proposer } from "./log/proposer.ts";
import { ReadIndexes } from "./log/read-indexes.ts";
import { RequestIds } from "./log/request-ids.ts";
import { StateMaintenance } from "./maintenance.ts";
import { AppendStatistics } from "./peers/append-statistics.ts";
import { CommitNotices } from "./peers/commit-notices.ts";
import { PeerGate } from "./peers/peer-gate.ts";
import { PeerLinks } from "./peers/peer-links.ts";
import { createPeerReceiver } from "./peers/peer-receiver.ts";
import { PeerReleases } from "./peers/peer-releases.ts";
import { StoreBacklog } from "./peers/store-backlog.ts";
import { createRaftNode } from "./raft-node.ts";
import { LargeReads } from "./reads/large-reads.ts";
import { IncomingSnapshots } from "./snapshots/incoming-snapshots.ts";
import { OutgoingSnapshots } from "./snapshots/outgoing-snapshots.ts";
import { WalCatchUp } from "./snapshots/wal-catch-up.ts";

export interface MemberDependencies {
  readonly settings: MemberSettings;
  readonly disk: Disk;
  readonly environment: MemberEnvironment;
  readonly failure: Failure;
  /** Called once the member's attributes are published and it may serve clients. */
  readonly published: () => void;
  readonly removed: (error: MemberRemoved) => void;
}

export interface MemberParts extends Replication, Requests, Duties {
  readonly id: bigint;
  readonly settings: MemberSettings;
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly failure: Failure;
  readonly requestTimeoutMs: number;
}

export function createParts(dependencies: MemberDependencies): MemberParts {
  const { disk, failure, settings, environment } = dependencies;
  const requestTimeoutMs = REQUEST_TIMEOUT_BASE_MS + 2 * settings.electionTimeoutMs;
  const replication = createReplication(dependencies, requestTimeoutMs);
  const requests = createRequests(dependencies, replication, requestTimeoutMs);
  return {
    id: disk.memberId,
    store: disk.store,
    clock: environment.clock,
    logger: environment.logger,
    settings,
    failure,
    requestTimeoutMs,
    ...replication,
    ...requests,
    ...createDuties(dependencies, replication, requests, requestTimeoutMs),
  };
}

/** Raft, the log, the store and peer communication. */
interface Replication {
  readonly node: RawNode;
  readonly ids: RequestIds;
  readonly waiters: PendingRequests;
  readonly readIndexes: ReadIndexes;
  readonly replacement: StoreReplacement;
  readonly loop: EffectLoop;
  readonly loopHolds: LoopHolds;
  readonly jobs: SlicedJobs;
  readonly files: FileJobs;
  readonly checkpoints: IndexCheckpoints;
  readonly selfRemoval: SelfRemoval;
  readonly incoming: IncomingSnapshots;
  readonly outgoing: OutgoingSnapshots;
  readonly walCatchUp: WalCatchUp;
  readonly transport: PeerTransport;
  readonly releases: PeerReleases;
  readonly gate: PeerGate;
  readonly links: PeerLinks;
  readonly notices: CommitNotices;
  readonly backlog: StoreBacklog;
  readonly appends: AppendStatistics;
  readonly leadership: Leadership;
  readonly failover: FastFailover;
  readonly transfer: LeadershipTransfer;
}

function createReplication(
  dependencies: MemberDependencies,
  requestTimeoutMs: number,
): Replication {
  const { disk, settings, environment, removed } = dependencies;
  const { clock, timers, logger, metrics, engine } = environment;
  const { memberId: id, clusterId, store, log, wal } = disk;
  const failed = dependencies.failure.report;

  const { jobSliceMs } = settings;
  const scheduler =
    jobSliceMs === undefined ? Scheduler.of(environment) : new Scheduler(environment, jobSliceMs);
  const walCatchUp: WalCatchUp = new WalCatchUp({
    disk,
    settings,
    clock,
    scheduler,
    logger,
    failed,
    progress: () => node.status().progress,
    arePeersActiveSince: (sinceMs) =>
      store.members.list.every((member) => links.isActiveSince(member.id, sinceMs)),
    resume: (to) => loop.run(() => node.resumeReplication(to)),
  });
  const node = createRaftNode(disk, settings, environment, walCatchUp);
  const ids = new RequestIds(id, clock.wallMs());
  const waiters = new PendingRequests(ids.prefix);
  const readIndexes = new ReadIndexes({
    nextContext: () => ids.nextContext(),
    timeoutMs: requestTimeoutMs,
  });
  const replacement = new StoreReplacement({ disk, logger, failed });
  const loop = new EffectLoop({
    node,
    log,
    wal,
    store,
    readIndexes,
    clock,
    timers,
    replacement,
    entryTimes: environment.entryTimes,
    proposals: waiters,
    hardState: log.hardState(),
    appliedIndex: log.firstIndex() - 1,
    scheduler,
  });

  const loopHolds = new LoopHolds(metrics.loopHoldDuration, metrics.longestLoopHold);
  const jobs = new SlicedJobs({
    scheduler,
    clock,
    held: (durationMs) => loopHolds.note("job", durationMs),
  });
  const files = new FileJobs();
  const checkpoints = new IndexCheckpoints({ store, clock, jobs, failed });
  const selfRemoval = new SelfRemoval({ id, timers, logger, removed });
  const incoming = new IncomingSnapshots({
    disk,
    files,
    loop,
    engine,
    logger,
    clock,
    metrics,
    timers,
    hashSeed: environment.hashSeed,
  });
  const outgoing = new OutgoingSnapshots({
    disk,
    files,
    logger,
    timers,
    failed,
    timeExport: () => startTimer(metrics.backendSnapshotDuration, clock),
    copies: engine.copies ?? null,
    checkpointed: () => checkpoints.refresh(),
    dropped: (to) =>
      loop.run(() => {
        node.reportUnreachable(to);
        node.reportSnapshot(to, "failure");
      }),
    reported: (to, outcome) => loop.run(() => node.reportSnapshot(to, outcome)),
  });
  const appends = new AppendStatistics(clock);
  const notices = new CommitNotices({ clock, timers, send: (late) => links.sendNow(late) });
  const backlog = new StoreBacklog({
    backend: disk.backend,
    logger,
    loop,
    limits: flowLimits(settings.flowLimits),
    rejected: (proposal) => loop.reject(proposal),
  });
  const receiver = createPeerReceiver({
    store,
    loop,
    incoming,
    outgoing,
    appends,
    notices,
    backlog,
    selfRemoval,
    peerConnected: (peerId) => void releases.connected(peerId),
    peerDown: (peerId) => failover.peerDown(peerId),
  });
  const transport = environment.openTransport({ memberId: id, clusterId }, receiver);
  const { members } = store;
  const releases: PeerReleases = new PeerReleases({
    localId: id,
    members,
    transport,
    logger,
    requests: environment.peerRequests,
    file: new PeerReleaseFile(disk.directory.path, environment),
  });
  const gate = new PeerGate({ transport, receiver, releases, members, failed });
  outgoing.attach(gate);
  const links: PeerLinks = new PeerLinks({
    localId: id,
    store,
    transport,
    gate,
    outgoing,
    appends,
    notices,
  });
  const leadership = new Leadership({
    id,
    node,
    loop,
    links,
    readIndexes,
    isRestoring: () => incoming.isReceiving || loop.isReplacingStore,
    clock,
    timers,
    settings,
    metrics,
    logger,
  });
  const failover: FastFailover = new FastFailover({
    id,
    node,
    loop,
    links,
    clock,
    timers,
    settings,
    logger,
  });
  const transfer = new LeadershipTransfer({ node, loop });
  return {
    node,
    ids,
    waiters,
    readIndexes,
    replacement,
    loop,
    loopHolds,
    jobs,
    files,
    checkpoints,
    selfRemoval,
    incoming,
    outgoing,
    walCatchUp,
    transport,
    releases,
    gate,
    links,
    backlog,
    appends,
    leadership,
    failover,
    transfer,
    notices,
  };
}

/** Components that handle requests: writes, reads, membership changes and leases. */
interface Requests {
  readonly appliedLog: AppliedLog;
  readonly proposer: Proposer;
  readonly keyspaceProposals: KeyspaceProposals;
  readonly reads: LinearizableReads;
  readonly largeReads: LargeReads;
  readonly learnerLag: LearnerLag;
  readonly membership: MembershipChanges;
  readonly promotions: Promotions;
  readonly leases: LeaseForwarding;
  readonly leaseCheckpoints: LeaseCheckpoints;
}

function createRequests(
  { disk, settings, environment }: MemberDependencies,
  { ids, jobs, leadership, links, loop, node, readIndexes, releases, waiters }: Replication,
  requestTimeoutMs: number,
): Requests {
  const { clock, timers, logger, metrics, peerRequests: requests } = environment;
  const { memberId: localId, backend, store } = disk;
  const appliedLog = new AppliedLog();
  const proposer = new Proposer({
    appliedLog,
    ids,
    loop,
    clock,
    metrics,
    backend,
    proposals: waiters,
    maxRequestBytes: settings.maxRequestBytes,
    limits: flowLimits(settings.flowLimits),
  });
  const keyspaceProposals = new KeyspaceProposals({
    proposer,
    releases,
    logger,
    isForbidden: settings.forbidsV2Writes ?? false,
  });
  const reads = new LinearizableReads({ loop, readIndexes, leadership, clock });
  const largeReads = new LargeReads({
    store,
    backend,
    jobs,
    logger,
    timers: environment.timers,
    readers: environment.readers ?? null,
  });
  const membership = new MembershipChanges({
    localId,
    ids,
    loop,
    links,
    clock,
    reads,
    members: store.members,
    absentVoter: new AbsentVoter({
      localId,
      node,
      loop,
      links,
      leadership,
      logger,
      members: store.members,
    }),
    isStrict: settings.strictReconfigCheck,
  });
  const way: LeaderForwardingPorts = {
    clock,
    timers,
    requestTimeoutMs,
    isLeader: () => leadership.isLeader,
    leaderUrls: () => store.members.get(loop.leaderId)?.peerUrls ?? null,
    committedIndex: () => loop.committedIndex,
    appliedIndex: () => loop.appliedIndex,
  };
  const promotions = new Promotions({ localId, membership, node, requests, way, metrics });
  const leaseCheckpoints = new LeaseCheckpoints({
    store,
    leadership,
    proposer,
    clock,
    releases,
  });
  const leases = new LeaseForwarding({
    ...way,
    leaderUrls: () => store.members.get(leadership.likelyLeaderId)?.peerUrls ?? null,
    requests,
    lessor: () => store.lessor,
    isSoleLeader: () => reads.canReadNow,
    confirmLeading: (options) => reads.confirm(options),
    clearCheckpoints: (ids) => leaseCheckpoints.clear(ids),
    runSliced: (job) => new Promise((resolve, reject) => void jobs.run(job, resolve, reject)),
    stepKeys: store.readSizes.sliceKeys,
    isFast: settings.fastLeaseKeepAlive,
  });
  return {
    appliedLog,
    proposer,
    keyspaceProposals,
    reads,
    largeReads,
    learnerLag: new LearnerLag(reads, node),
    membership,
    promotions,
    leases,
    leaseCheckpoints,
  };
}

/** The member's background tasks. */
interface Duties {
  readonly applyTiming: ApplyTiming;
  readonly background: BackgroundTasks;
  readonly duties: ClusterDuties;
  readonly leaseExpiry: LeaseExpiry;
  readonly keyspaceExpiry: KeyspaceExpiry;
  readonly maintenance: StateMaintenance;
}

function createDuties(
  { disk, failure, settings, environment, published }: MemberDependencies,
  { checkpoints, files, jobs, leadership, links, loop, releases, walCatchUp }: Replication,
  { appliedLog, leaseCheckpoints, proposer, reads }: Requests,
  requestTimeoutMs: number,
): Duties {
  const { clock, timers, logger, metrics } = environment;
  const background = new BackgroundTasks({
    appliedLog,
    disk,
    settings,
    environment,
    checkpoints,
    leadership,
    proposer,
    walCatchUp,
    loop,
    failure,
  });
  const duties = new ClusterDuties({
    disk,
    settings,
    environment,
    proposer,
    jobs,
    requestTimeoutMs,
    loop,
    leadership,
    reads,
    releases,
    published,
    failed: failure.report,
    written: () => background.commits.touch(),
  });
  const leaseExpiry = new LeaseExpiry({
    store: disk.store,
    reads,
    proposer,
    clock,
    timers,
    guarded: failure.guard,
    checkpoints: leaseCheckpoints,
    isUrgent: settings.priorityRequests ?? false,
  });
  const keyspaceExpiry = new KeyspaceExpiry({
    keyspace: disk.store.keyspace,
    releases,
    proposer,
    clock,
    timers,
    guarded: failure.guard,
  });
  const maintenance = new StateMaintenance({
    disk,
    files,
    background,
    duties,
    environment,
    relief: {
      backend: disk.backend,
      limits: flowLimits(settings.flowLimits),
      reads,
      timers,
      hasPeer: () => links.longestActiveVoter !== null,
      redirect: () => leadership.isolation.markBusy(),
      resign: () => leadership.resign(),
    },
  });
  const applyTiming = new ApplyTiming(metrics, {
    slowMs: settings.warningApplyDurationMs,
    logger,
  });
  return { applyTiming, background, duties, leaseExpiry, keyspaceExpiry, maintenance };
}
