/**
 * Reads the memory and CPU usage of a running process from /proc. Returns null on systems other
 * than Linux.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";

export interface ProcessUsage {
  /** Resident set size, including memory-mapped files. */
  readonly residentBytes: number;
  /** Anonymous resident memory, which is not file-backed and which the kernel cannot drop. */
  readonly anonymousBytes: number;
  /** User and system CPU time since the process started. */
  readonly cpuMs: number;
}

/** The length of a /proc clock tick, which is 10 ms on every Linux system that Node.js supports. */
const TICK_MS = 10;

export function processUsage(pid: number): ProcessUsage | null {
  let status: string;
  let stat: string;
  try {
    status = readFileSync(`/proc/${pid}/status`, "latin1");
    stat = readFileSync(`/proc/${pid}/stat`, "latin1");
  } catch {
    return null;
  }
  // The parenthesized command name may contain spaces. The fields after it have fixed positions.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return {
    residentBytes: kibibytes(status, "VmRSS"),
    anonymousBytes: kibibytes(status, "RssAnon"),
    cpuMs: (Number(fields[11]) + Number(fields[12])) * TICK_MS,
  };
}

/** The bytes that a process has dirtied in the page cache, which iotop shows as its disk writes. */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "latin1"))![1]);
}

export function totalCpuMs(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + (processUsage(pid)?.cpuMs ?? 0), 0);
}

/**
 * Returns a function that reports the CPU time of the processes since this call, in milliseconds.
 * It reads the scheduler's nanosecond counters, because clock ticks are too coarse for an idle
 * process. A thread that exits in between is not counted.
 */
export function startPreciseCpuMeter(
  pids: readonly number[],
  { isSinceStart = false } = {},
): () => number {
  const before = threadTimesNs(isSinceStart ? [] : pids);
  return () =>
    [...threadTimesNs(pids)].reduce((sum, [id, ns]) => sum + ns - (before.get(id) ?? 0), 0) / 1e6;
}

function threadTimesNs(pids: readonly number[]): Map<string, number> {
  const times = new Map<string, number>();
  for (const pid of pids) {
    for (const id of readdirSync(`/proc/${pid}/task`)) {
      try {
        const schedstat = readFileSync(`/proc/${pid}/task/${id}/schedstat`, "latin1");
        times.set(id, Number.parseInt(schedstat, 10));
      } catch (error) {
        const hasExited = !existsSync(`/proc/${pid}/task/${id}`);
        if (!hasExited) throw error;
      }
    }
  }
  return times;
}

/** Returns the open-file limit of this process and its children. */
export function openFilesLimit(): number {
  try {
    const limits = readFileSync("/proc/self/limits", "latin1");
    const match = /^Max open files\s+(\d+|unlimited)/m.exec(limits);
    if (match === null || match[1] === "unlimited") return Number.MAX_SAFE_INTEGER;
    return Number(match[1]);
  } catch {
    return Number.MAX_SAFE_INTEGER;
  }
}

function kibibytes(status: string, name: string): number {
  const match = new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(status);
  return match === null ? 0 : Number(match[1]) * 1024;
}
