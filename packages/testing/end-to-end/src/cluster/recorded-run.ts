/**
 * Runs a load on a cluster while a test injects faults, then checks that all members agree and that
 * the history satisfies every guarantee that the checkers cover.
 */

import {
  type Agreement,
  type CheckReport,
  type Cluster,
  HANG_LIMIT_MS,
  HistoryRecorder,
  messageOf,
  type WorkloadProfile,
} from "@kvorum/testkit";
import { ClusterLoad } from "./cluster-load.ts";
import { evaluateHistory } from "./history-verdict.ts";

export interface RecordedRunOptions {
  readonly seed: number;
  readonly profiles?: readonly WorkloadProfile[];
  /** Delay between a client's requests. Defaults to 12 ms. */
  readonly restMs?: number;
  readonly leaseTtlSeconds?: number;
  readonly agreementLimitMs?: number;
}

export interface RecordedRunResult {
  readonly agreement: Agreement;
  readonly operations: number;
  readonly done: number;
  readonly unknown: number;
  readonly watchReceipts: number;
  /** Number of watches that were open at the end and must have received every event. */
  readonly completeWatches: number;
  readonly elapsedMs: number;
  readonly figures: CheckReport["figures"];
  /** Peak throughput between faults, in successful requests per second. */
  readonly bestPerSecond: number;
  /** Errors that clients received, most frequent first. */
  readonly errors: string;
}

const defaultProfiles: readonly WorkloadProfile[] = [
  "plain",
  "transactions",
  "listWatch",
  "compaction",
  "locks",
  "listAppend",
];
/**
 * Minimum number of successful requests in a valid run. A run with fewer requests did not inject
 * its faults under real load. The limit is a count rather than a rate, because the rate depends
 * heavily on the speed of the host.
 */
const MIN_COMPLETED_REQUESTS = 200;

/**
 * Runs `body` with load on all present members, then stops the load and checks the results.
 * @throws Error if the history has violations, the members disagree, or there was too little load.
 */
export async function runRecorded(
  cluster: Cluster,
  options: RecordedRunOptions,
  body: (load: ClusterLoad) => Promise<void>,
): Promise<RecordedRunResult> {
  const startedAtMs = performance.now();
  const recorder = new HistoryRecorder();
  const load = new ClusterLoad(cluster.present, {
    recorder,
    seed: options.seed,
    profiles: options.profiles ?? defaultProfiles,
    restMs: options.restMs ?? 12,
    ...(options.leaseTtlSeconds === undefined ? {} : { leaseTtlSeconds: options.leaseTtlSeconds }),
  });
  let agreement: Agreement;
  try {
    await body(load);
    await load.stopRequests();
    await cluster.allServing();
    agreement = await cluster.agreement(options.agreementLimitMs ?? HANG_LIMIT_MS);
  } catch (error) {
    await load.stopRequests();
    await load.stopWatches(0, 0).catch(() => 0);
    throw new Error(`${messageOf(error)}\nerrors of the load: ${load.errorsText()}`, {
      cause: error,
    });
  }
  const completeWatches = await load.stopWatches(agreement.revision, HANG_LIMIT_MS);
  const elapsedMs = performance.now() - startedAtMs;
  for (const member of cluster.up) recorder.hash({ member: member.name, ...agreement });
  const history = recorder.finish(performance.now());
  const figures = evaluateHistory(history, { deliveredThrough: agreement.revision });
  const operations = history.operations.length;
  if (load.counts.done < MIN_COMPLETED_REQUESTS) {
    throw new Error(`only ${load.counts.done} requests were answered: the run is void`);
  }
  let watchReceipts = 0;
  for (const watch of history.watches) {
    for (const segment of watch.segments) watchReceipts += segment.receipts.length;
  }
  return {
    agreement,
    operations,
    done: load.counts.done,
    unknown: load.counts.unknown,
    watchReceipts,
    completeWatches,
    elapsedMs,
    figures,
    bestPerSecond: Math.round(load.bestPerSecond),
    errors: load.errorsText(),
  };
}
