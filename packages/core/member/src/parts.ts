/**
 * Creates a member's subsystems in dependency order. A component refers to a later one only through
 * a `ForwardReference` or its `attach` method, and its stop is registered when it is created.
 */

import type { LogArchive } from "@kvorum/raft";
import { StateMaintenance } from "./maintenance.ts";
import { createContext, type MemberDependencies } from "./wiring/context.ts";
import { createHistory, type HistoryParts } from "./wiring/divergence.ts";
import { createDuties } from "./wiring/duties.ts";
import { ForwardReference } from "./wiring/forward-reference.ts";
import { createLog } from "./wiring/log.ts";
import { createPeers } from "./wiring/peers.ts";
import { createRequests } from "./wiring/requests.ts";

export type MemberParts = Readonly<ReturnType<typeof createParts>>;

export function createParts(dependencies: MemberDependencies) {
  const context = createContext(dependencies);
  // Raft reads old entries from the WAL catch-up, which depends on Raft's progress.
  const archive = new ForwardReference<LogArchive>();
  const log = createLog(context, { entriesFor: (...args) => archive.target.entriesFor(...args) });
  // The comparison of histories needs the peers, whose connections and snapshots it observes.
  const history = new ForwardReference<HistoryParts>();
  const peers = createPeers(context, log, {
    peerConnected: () => history.target.historyMonitor.peerConnected(),
    snapshotArriving: (senderId) => history.target.storeKeeper.arriving(senderId),
  });
  archive.resolve(peers.walCatchUp);
  const requests = createRequests(context, log, peers);
  const duties = createDuties(context, log, peers, requests);
  history.resolve(createHistory(context, log, peers, requests, duties.duties.alarms));
  const maintenance = new StateMaintenance({
    ...context,
    ...duties,
    files: log.files,
    pacedHashes: history.target.pacedHashes,
    relief: {
      ...context,
      reads: requests.reads,
      hasPeer: () => peers.links.longestActiveVoter !== null,
      redirect: () => peers.leadership.isolation.markBehind(),
      resign: () => peers.leadership.resign(),
    },
  });
  return { ...context, ...log, ...peers, ...requests, ...duties, ...history.target, maintenance };
}
