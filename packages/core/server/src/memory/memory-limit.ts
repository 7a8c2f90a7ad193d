/** The memory limit that Linux control groups impose on this process. */

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { posix } from "node:path";

const V1_ROOT = "/sys/fs/cgroup/memory";
const V2_ROOT = "/sys/fs/cgroup";

/**
 * The smallest limit of the process's cgroup and its ancestors in bytes, or Infinity if there is none.
 * `process.constrainedMemory()` ignores the ancestors, such as a systemd slice.
 * @param read - returns the contents of a file, or null if it cannot be read.
 */
export function cgroupMemoryLimit(read: (path: string) => string | null = readIfPossible): number {
  let limitBytes = Number.POSITIVE_INFINITY;
  for (const line of (read("/proc/self/cgroup") ?? "").split("\n")) {
    const [, controllers = "", group] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    const isV2 = controllers === "";
    if (group === undefined || !(isV2 || controllers.split(",").includes("memory"))) continue;
    const files = isV2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"];
    // Inside a container, the cgroup may be mounted at the root even though its path is still
    // reported as on the host.
    for (let path = posix.normalize(group); ; path = posix.dirname(path)) {
      for (const file of files) {
        const value = Number(read(posix.join(isV2 ? V2_ROOT : V1_ROOT, path, file)));
        if (value > 0) limitBytes = Math.min(limitBytes, value);
      }
      if (path === "/") break;
    }
  }
  return limitBytes;
}

/** The memory limit of this process in bytes, or Infinity if it may use all of the host's memory. */
export function processMemoryLimit(): number {
  const limitBytes = Math.min(process.constrainedMemory() || Infinity, cgroupMemoryLimit());
  return limitBytes < totalmem() ? limitBytes : Infinity;
}

function readIfPossible(path: string): string | null {
  // On Windows, any user can create \proc and \sys.
  if (process.platform === "win32") return null;
  try {
    return readFileSync(path, "latin1");
  } catch {
    // Most of the candidate files do not exist, and a sandbox may hide all of them.
    return null;
  }
}
