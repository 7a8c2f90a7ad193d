/** Creates the components that compare this member's history with its peers'. */

import { dataLayout, Mark } from "@kvorum/storage";
import type { AlarmProposals } from "../cluster/alarm-proposals.ts";
import { CompactionHashCheck } from "../divergence/compaction-hash-check.ts";
import { HistoryMonitor, STARTUP_WAIT_MS } from "../divergence/history-monitor.ts";
import { PacedHashes } from "../divergence/paced-hashes.ts";
import { StoreKeeper } from "../divergence/store-keeper.ts";
import type { MemberContext } from "./context.ts";
import type { LogParts } from "./log.ts";
import type { PeerParts } from "./peers.ts";
import type { RequestParts } from "./requests.ts";

export type HistoryParts = ReturnType<typeof createHistory>;

export function createHistory(
  context: MemberContext,
  { jobs }: LogParts,
  { leadership, releases }: PeerParts,
  { reads }: RequestParts,
  alarms: AlarmProposals,
) {
  const { disk, environment, id, logger, requestTimeoutMs, settings, stops, store } = context;
  const shared = {
    ...context,
    requests: environment.peerRequests,
    members: () => store.members.list,
    isLeader: () => leadership.isLeader,
    raiseAlarm: (memberId: bigint) => alarms.raiseCorrupt(memberId),
  };
  const pacedHashes = stops.tasks.use(new PacedHashes({ ...context, jobs }));
  const mark = new Mark(disk.fileSystem, dataLayout(disk.directory.path).divergenceFile);
  if (mark.exists && settings.forceNewCluster) mark.remove();
  const monitor = stops.tasks.use(
    new HistoryMonitor({
      ...shared,
      mark,
      startupWaitMs: settings.initialCorruptCheck === true ? requestTimeoutMs : STARTUP_WAIT_MS,
      hashesAtStartup: settings.initialCorruptCheck === true,
      corruptCheckMs: settings.corruptCheckMs,
      isGo: (peerId) => releases.isGo(peerId),
      hash: (revision) => pacedHashes.hash(revision),
      catchUp: () =>
        new Promise((resolve, reject) => {
          reads.afterReadIndex((error) => (error === null ? resolve() : reject(error)));
        }),
    }),
  );
  const compactionHashCheck = new CompactionHashCheck(
    {
      ...shared,
      ownId: id,
      log: logger,
      timeoutMs: requestTimeoutMs,
      storedHashes: () => store.compactionHashes,
    },
    settings.compactHashCheckMs,
  );
  return {
    pacedHashes,
    historyMonitor: monitor,
    storeKeeper: new StoreKeeper({ ...context, monitor }),
    compactionHashCheck: stops.tasks.use(compactionHashCheck),
  };
}
