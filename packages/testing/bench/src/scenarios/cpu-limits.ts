/** Limits the CPU time of processes with cgroups, as a container runtime does. */

import {
  accessSync,
  constants,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

const V1_ROOT = "/sys/fs/cgroup/cpu";
const V2_ROOT = "/sys/fs/cgroup";
/** A short period makes a limit act like a slower CPU. */
const PERIOD_US = 20_000;

/** Returns the directory in which this process may create cgroups with a CPU limit, or null. */
export function cpuLimitsRoot(): string | null {
  if (canWrite(join(V1_ROOT, "cpu.cfs_quota_us"))) return V1_ROOT;
  const controllers = join(V2_ROOT, "cgroup.subtree_control");
  const hasV2 = canWrite(controllers) && /\bcpu\b/.test(readFileSync(controllers, "latin1"));
  return hasV2 ? V2_ROOT : null;
}

/** Whether single threads can be limited too. */
export const canLimitThreads = (): boolean => cpuLimitsRoot() === V1_ROOT;

/**
 * Runs `work` while each process is limited to `cores`. The processes get a high weight, so that
 * other load on the host does not keep them below their limit. Afterwards they are in the root cgroup.
 * @param threadCores - a further limit for each thread. It requires `canLimitThreads`.
 */
export async function withCpuLimits<Result>(
  pids: readonly number[],
  cores: number,
  work: () => Promise<Result>,
  { threadCores }: { readonly threadCores?: number | undefined } = {},
): Promise<Result> {
  const root = cpuLimitsRoot()!;
  const quotaUs = Math.round(cores * PERIOD_US);
  const settings =
    root === V1_ROOT
      ? { "cpu.shares": 8192, "cpu.cfs_period_us": PERIOD_US, "cpu.cfs_quota_us": quotaUs }
      : { "cpu.weight": 800, "cpu.max": `${quotaUs} ${PERIOD_US}` };
  const groups: string[] = [];
  try {
    for (const pid of pids) {
      const group = join(root, `kvorum-bench-${pid}`);
      mkdirSync(group);
      groups.push(group);
      for (const [file, value] of Object.entries({ ...settings, "cgroup.procs": pid })) {
        writeFileSync(join(group, file), String(value));
      }
      if (threadCores === undefined) continue;
      for (const thread of readdirSync(`/proc/${pid}/task`)) {
        const child = join(group, thread);
        mkdirSync(child);
        groups.unshift(child);
        writeFileSync(join(child, "cpu.cfs_period_us"), String(PERIOD_US));
        writeFileSync(join(child, "cpu.cfs_quota_us"), String(Math.round(threadCores * PERIOD_US)));
        try {
          writeFileSync(join(child, "tasks"), thread);
        } catch (error) {
          const hasExited = (error as NodeJS.ErrnoException).code === "ESRCH";
          if (!hasExited) throw error;
        }
      }
    }
    return await work();
  } finally {
    for (const group of groups) {
      for (const pid of readFileSync(join(group, "cgroup.procs"), "latin1").match(/\d+/g) ?? []) {
        writeFileSync(join(root, "cgroup.procs"), pid);
      }
      rmdirSync(group);
    }
  }
}

function canWrite(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
