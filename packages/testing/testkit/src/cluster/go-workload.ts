/** Runs the program in peers/go-client/workload, which uses Go's clientv3, during faults. */

import { execFile } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { HANG_LIMIT_MS, until } from "@kvorum/base/testing";
import { isHealthy } from "../process/member-process.ts";
import { type Cluster, pause } from "./cluster.ts";

export const GO_WORKLOAD = "etcd-go-workload";

export interface WorkloadSample {
  /** A call, the delivery of an event, a watch that was lost, or a lease that expired. */
  readonly kind: "call" | "event" | "watch" | "lease";
  /** Unix time. */
  readonly startMs: number;
  readonly elapsedMs: number;
  readonly error?: string;
}

/** @throws Error on a duplicate write, or on a gap or a repeated event in a watch. */
export async function runGoWorkload(
  args: readonly string[],
  faults: () => Promise<void>,
): Promise<WorkloadSample[]> {
  const run = promisify(execFile)(GO_WORKLOAD, args, { maxBuffer: 1 << 28 });
  let timer: NodeJS.Timeout | undefined;
  try {
    await Promise.race([
      run,
      once(run.child.stdout!, "data", { signal: AbortSignal.timeout(HANG_LIMIT_MS) }),
    ]);
    await faults();
    run.child.stdin!.end();
    timer = setTimeout(() => run.child.kill(), HANG_LIMIT_MS);
    return JSON.parse((await run).stdout.split("\n")[1]!);
  } finally {
    clearTimeout(timer);
    run.child.kill();
  }
}

/**
 * Cuts off one member for `cutMs`, and waits until it has rejoined. Returns a filter for the samples
 * that started during the cut, at least `graceMs` after its start.
 */
export async function cutOff(
  cluster: Cluster,
  role: "leader" | "follower",
  { cutMs, graceMs }: { readonly cutMs: number; readonly graceMs: number },
): Promise<(sample: WorkloadSample) => boolean> {
  cluster.links.isolate(
    role === "leader" ? await cluster.leader() : (await cluster.followers())[0]!,
  );
  const cutAtMs = Date.now();
  await pause(cutMs);
  cluster.links.heal();
  await until(
    async () =>
      (await Promise.all(cluster.up.map((member) => isHealthy(member.place.clientPort)))).every(
        Boolean,
      ),
    { limitMs: HANG_LIMIT_MS, what: "healthy members" },
  );
  return ({ startMs }) => startMs >= cutAtMs + graceMs && startMs < cutAtMs + cutMs;
}
