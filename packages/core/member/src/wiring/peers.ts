/** Creates the components that exchange messages and snapshots with peers, and track the leader. */

import { startTimer } from "@kvorum/telemetry";
import { SelfRemoval } from "../cluster/self-removal.ts";
import { PeerReleaseFile } from "../disk/peer-release-file.ts";
import { FastFailover } from "../leadership/fast-failover.ts";
import { Leadership } from "../leadership/leadership.ts";
import { LeadershipTransfer } from "../leadership/leadership-transfer.ts";
import { AppendStatistics } from "../peers/append-statistics.ts";
import { CommitNotices } from "../peers/commit-notices.ts";
import { DeferredReads } from "../peers/deferred-reads.ts";
import { PeerGate } from "../peers/peer-gate.ts";
import { PeerLinks } from "../peers/peer-links.ts";
import { createPeerReceiver } from "../peers/peer-receiver.ts";
import { PeerReleases } from "../peers/peer-releases.ts";
import { StoreBacklog } from "../peers/store-backlog.ts";
import {
  IncomingSnapshots,
  type IncomingSnapshotsOptions,
} from "../snapshots/incoming-snapshots.ts";
import { OutgoingSnapshots } from "../snapshots/outgoing-snapshots.ts";
import { RecentLog } from "../snapshots/recent-log.ts";
import { WalCatchUp } from "../snapshots/wal-catch-up.ts";
import type { MemberContext } from "./context.ts";
import { ForwardReference } from "./forward-reference.ts";
import type { LogParts } from "./log.ts";

export type PeerParts = ReturnType<typeof createPeers>;

interface PeerObservers extends Pick<IncomingSnapshotsOptions, "snapshotArriving"> {
  readonly peerConnected: () => void;
}

export function createPeers(context: MemberContext, log: LogParts, observers: PeerObservers) {
  const { id: localId, clock, disk, environment, stops, store } = context;
  const { loop, node, readIndexes } = log;
  const { members } = store;
  // These components need the transport, whose receiver calls them.
  const later = new ForwardReference<{
    releases: PeerReleases;
    links: PeerLinks;
    failover: FastFailover;
    leadership: Leadership;
  }>();

  const { incoming, outgoing } = createSnapshotTransfers(context, log, observers);
  const selfRemoval = stops.tasks.use(new SelfRemoval(context));
  const appends = new AppendStatistics(clock);
  const notices = new CommitNotices({ ...context, send: (due) => later.target.links.sendNow(due) });
  const backlog = new StoreBacklog({
    ...context,
    loop,
    rejected: (proposal) => loop.reject(proposal),
  });
  const deferredReads = new DeferredReads({
    isOverloaded: () => later.target.leadership.isOverloaded,
    receive: (messages) => loop.receive(messages),
  });
  const receiver = createPeerReceiver({
    store,
    loop,
    incoming,
    outgoing,
    appends,
    notices,
    backlog,
    deferredReads,
    selfRemoval,
    peerConnected: (peerId) => {
      later.target.releases.connected(peerId);
      observers.peerConnected();
    },
    peerDown: (peerId) => later.target.failover.peerDown(peerId),
  });
  const identity = { memberId: localId, clusterId: disk.clusterId };
  const transport = stops.resources.use(environment.openTransport(identity, receiver));
  const releases = new PeerReleases({
    ...context,
    localId,
    members,
    transport,
    requests: environment.peerRequests,
    file: new PeerReleaseFile(disk.directory.path, environment),
  });
  stops.tasks.use(releases);
  const gate = stops.tasks.use(
    new PeerGate({ ...context, transport, receiver, releases, members }),
  );
  outgoing.attach(gate);
  const links = new PeerLinks({
    localId,
    store,
    loop,
    transport,
    gate,
    outgoing,
    appends,
    notices,
  });
  const failover = stops.tasks.use(new FastFailover({ ...context, node, loop, links }));

  const isRestoring = (): boolean => incoming.isReceiving || loop.isReplacingStore;
  const leadership = stops.tasks.use(
    new Leadership({ ...context, node, loop, links, readIndexes, isRestoring }),
  );
  later.resolve({ releases, links, failover, leadership });

  const transfer = new LeadershipTransfer({ node, loop });
  const progress = () => node.status().progress;
  const recentLog = new RecentLog({
    log: disk.log,
    retainedCount: () =>
      store.members.list.length <= 1 ? 0 : context.settings.snapshotCatchUpEntries,
    progress,
    ringSize: context.settings.entryRing,
  });
  const walCatchUp = stops.tasks.use(
    new WalCatchUp({
      ...context,
      recentLog,
      progress,
      arePeersActiveSince: (sinceMs) =>
        store.members.list.every(({ id }) => links.isActiveSince(id, sinceMs)),
      resume: (to) => loop.run(() => node.resumeReplication(to)),
    }),
  );
  return {
    selfRemoval,
    appends,
    notices,
    backlog,
    deferredReads,
    releases,
    links,
    failover,
    leadership,
    transfer,
    recentLog,
    walCatchUp,
  };
}

function createSnapshotTransfers(
  context: MemberContext,
  log: LogParts,
  { snapshotArriving }: PeerObservers,
) {
  const { clock, metrics, stops } = context;
  const { engine, hashSeed } = context.environment;
  const { checkpoints, files, loop, node, replacement } = log;
  const incoming = new IncomingSnapshots({
    ...context,
    files,
    loop,
    replacement,
    engine,
    hashSeed,
    snapshotArriving,
  });
  const outgoing = new OutgoingSnapshots({
    ...context,
    files,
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
  return { incoming: stops.tasks.use(incoming), outgoing: stops.tasks.use(outgoing) };
}
