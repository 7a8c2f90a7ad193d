/** Creates Raft, the effect loop, and the jobs that work on the local store. */

import { RequestError } from "@kvorum/proto";
import type { LogArchive } from "@kvorum/raft";
import { LoopHolds } from "@kvorum/telemetry";
import { IndexCheckpoints } from "../background/index-checkpoints.ts";
import { SlicedJobs } from "../background/sliced-jobs.ts";
import { FileJobs } from "../disk/file-jobs.ts";
import { StoreReplacement } from "../disk/store-replacement.ts";
import { EffectLoop } from "../log/effect-loop.ts";
import { PendingRequests } from "../log/pending-requests.ts";
import { ReadIndexes } from "../log/read-indexes.ts";
import { RequestIds } from "../log/request-ids.ts";
import type { MemberContext } from "./context.ts";
import { createRaftNode } from "./raft-node.ts";

export type LogParts = ReturnType<typeof createLog>;

export function createLog(context: MemberContext, archive: LogArchive) {
  const { id, clock, disk, environment, metrics, stops } = context;
  const loopHolds = new LoopHolds(metrics.loopHoldDuration, metrics.longestLoopHold);
  const jobs = new SlicedJobs({ ...context, held: (heldMs) => loopHolds.note("job", heldMs) });
  stops.tasks.defer(() => jobs.close());
  const files = stops.tasks.use(new FileJobs());
  stops.resources.defer(() => files.ended());
  const checkpoints = new IndexCheckpoints({ ...context, jobs });

  const node = createRaftNode(context, archive);
  const ids = new RequestIds(id, clock.wallMs());
  const waiters = new PendingRequests(ids.prefix, metrics.proposalsFailed);
  stops.afterLoop.defer(() => waiters.failAll(new RequestError("Stopped")));
  const readIndexes = new ReadIndexes({
    nextContext: () => ids.nextContext(),
    timeoutMs: context.requestTimeoutMs,
  });
  stops.afterLoop.defer(() => readIndexes.failAll(new RequestError("Stopped")));
  const replacement = stops.tasks.use(new StoreReplacement(context));
  const loop = new EffectLoop({
    ...context,
    node,
    readIndexes,
    log: disk.log,
    wal: disk.wal,
    replacement,
    entryTimes: environment.entryTimes,
    proposals: waiters,
    hardState: disk.log.hardState(),
    appliedIndex: disk.log.firstIndex() - 1,
  });
  return {
    loopHolds,
    jobs,
    files,
    checkpoints,
    node,
    ids,
    waiters,
    readIndexes,
    replacement,
    loop,
  };
}
