/** Receives peer messages and peer status reports from the transport. */

import type { PeerReceiver } from "@kvorum/peer";
import type { Store } from "@kvorum/store";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { IncomingSnapshots } from "../snapshots/incoming-snapshots.ts";
import type { OutgoingSnapshots } from "../snapshots/outgoing-snapshots.ts";
import type { AppendStatistics } from "./append-statistics.ts";
import type { CommitNotices } from "./commit-notices.ts";
import type { DeferredReads } from "./deferred-reads.ts";
import type { StoreBacklog } from "./store-backlog.ts";

export interface PeerReceiverParts {
  readonly store: Store;
  readonly loop: EffectLoop;
  readonly incoming: IncomingSnapshots;
  readonly outgoing: OutgoingSnapshots;
  readonly appends: AppendStatistics;
  readonly notices: CommitNotices;
  readonly backlog: StoreBacklog;
  readonly deferredReads: DeferredReads;
  readonly selfRemoval: { leave(delayMs: number): void };
  readonly peerConnected: (id: bigint) => void;
  readonly peerDown: (id: bigint) => void;
}

export function createPeerReceiver(parts: PeerReceiverParts): PeerReceiver {
  const { store, loop, incoming, outgoing, appends, notices, backlog, selfRemoval } = parts;
  return {
    receive: (messages, backlogMs) => {
      appends.countReceived(messages);
      notices.received(messages);
      loop.receive(parts.deferredReads.admit(backlog.admit(messages)), backlogMs);
    },
    openSnapshot: (message, format) => incoming.open(message, format),
    isRemoved: (id) => store.members.isRemoved(id),
    restoreId: () => store.members.restoreId,
    reportUnreachable: (id) => {
      appends.countUnreachable(id);
      loop.reportUnreachable(id);
    },
    reportConnected: parts.peerConnected,
    reportDown: parts.peerDown,
    syncAgeMs: () => loop.syncAgeMs,
    reportSnapshot: (id, outcome) => outgoing.ended(id, outcome),
    // A peer reported that this member has been removed from the cluster.
    removedFromCluster: () => selfRemoval.leave(0),
  };
}
