/**
 * Process metrics from the OS and the runtime, read at scrape time. docs/spec/metrics.md 10. The
 * metric families of the Go runtime are not emulated. A few Node.js families are exported instead.
 *
 * The OS metrics come from Linux-specific files. If a file is missing or unreadable, its metrics
 * are omitted, except for the start time.
 */

import { readdirSync, readFileSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import { Gauge, type MetricsRegistry, type MetricType } from "@kvorum/telemetry";

/** Jiffies per second in /proc, the same on every Linux that Node.js supports. */
const TICKS_PER_SECOND = 100;
/** The value that Go prints for an unlimited resource: 2^64. */
const UNLIMITED = 2 ** 64;

/** Access to the system's process files. Tests supply a fake. */
export interface ProcessFiles {
  /** Returns a file's contents. Throws if it cannot be read. */
  readonly read: (path: string) => string;
  /** Returns the number of entries in a directory. Throws if it cannot be read. */
  readonly count: (path: string) => number;
}

export const linuxFiles: ProcessFiles = {
  read: (path) => readFileSync(path, "latin1"),
  count: (path) => readdirSync(path).length,
};

export interface ProcessFacts {
  readonly cpuSeconds: number;
  readonly startTimeSeconds: number;
  readonly residentBytes: number;
  readonly virtualBytes: number;
  readonly openFiles: number;
  readonly maxFiles: number;
  readonly maxVirtualBytes: number;
  readonly receivedBytes: number;
  readonly transmittedBytes: number;
}

const LIMITS_PATH = "/proc/self/limits";
const OPEN_FILES = "Max open files";

/** Reads the process statistics. Unavailable values are NaN. */
export function readProcessFacts(files: ProcessFiles): ProcessFacts {
  const attempt = <T>(read: () => T, otherwise: T): T => {
    try {
      return read();
    } catch {
      return otherwise;
    }
  };
  // The parenthesized process name may contain spaces, so fields are counted after it.
  const stat = attempt(() => files.read("/proc/self/stat"), "");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const numberAt = (position: number): number => Number(fields[position] ?? Number.NaN);
  const bootSeconds = Number(
    /^btime (\d+)/m.exec(attempt(() => files.read("/proc/stat"), ""))?.[1] ?? Number.NaN,
  );
  // Use `status` for resident memory, because `stat` reports it in pages and the page size varies
  // between hosts.
  const status = attempt(() => files.read("/proc/self/status"), "");
  const limits = attempt(() => files.read(LIMITS_PATH), "");
  const network = attempt(() => readNetwork(files.read("/proc/self/net/dev")), [NaN, NaN] as const);
  return {
    cpuSeconds: (numberAt(11) + numberAt(12)) / TICKS_PER_SECOND,
    startTimeSeconds:
      bootSeconds + numberAt(19) / TICKS_PER_SECOND || performance.timeOrigin / 1000,
    virtualBytes: numberAt(20),
    residentBytes: Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1] ?? Number.NaN) * 1024,
    // Exclude the descriptor that is opened to list the directory.
    openFiles: attempt(() => files.count("/proc/self/fd") - 1, Number.NaN),
    maxFiles: limitOf(limits, OPEN_FILES),
    maxVirtualBytes: limitOf(limits, "Max address space"),
    receivedBytes: network[0],
    transmittedBytes: network[1],
  };
}

/** Returns the idle time of all CPUs of the host, or 0 if it is unknown. */
export function readHostIdleSeconds(files: ProcessFiles): number {
  try {
    const idleTicks = /^cpu +\d+ \d+ \d+ (\d+)/.exec(files.read("/proc/stat"))?.[1] ?? 0;
    return Number(idleTicks) / TICKS_PER_SECOND;
  } catch {
    return 0;
  }
}

/** Returns the process's open file limit, or NaN if it is unknown. */
export function readOpenFilesLimit(files: ProcessFiles): number {
  try {
    return limitOf(files.read(LIMITS_PATH), OPEN_FILES);
  } catch {
    return Number.NaN;
  }
}

export type MemoryUsage = Omit<NodeJS.MemoryUsage, "arrayBuffers">;

/**
 * Like `process.memoryUsage()`, but does not throw if /proc is unavailable. In that case, the
 * resident size is reported as 0.
 */
export function memoryUsage(): MemoryUsage {
  try {
    return process.memoryUsage();
  } catch {
    const heap = getHeapStatistics();
    return {
      rss: 0,
      heapTotal: heap.total_heap_size,
      heapUsed: heap.used_heap_size,
      external: heap.external_memory,
    };
  }
}

function limitOf(limits: string, name: string): number {
  const line = limits.split("\n").find((one) => one.startsWith(name));
  const soft = line?.slice(name.length).trim().split(/ +/)[0];
  return soft === "unlimited" ? UNLIMITED : Number(soft ?? Number.NaN);
}

/** Bytes received and transmitted over all interfaces. */
function readNetwork(text: string): readonly [number, number] {
  let received = 0;
  let transmitted = 0;
  for (const line of text.split("\n")) {
    const colon = line.indexOf(":");
    if (colon < 0) continue;
    const numbers = line
      .slice(colon + 1)
      .trim()
      .split(/ +/)
      .map(Number);
    received += numbers[0] ?? 0;
    transmitted += numbers[8] ?? 0;
  }
  return [received, transmitted];
}

const declarations: readonly (readonly [string, MetricType, string, keyof ProcessFacts])[] = [
  ["process_cpu_seconds_total", "counter", "CPU time, user and system.", "cpuSeconds"],
  [
    "process_start_time_seconds",
    "gauge",
    "Process start time, in Unix seconds.",
    "startTimeSeconds",
  ],
  ["process_resident_memory_bytes", "gauge", "Resident memory.", "residentBytes"],
  ["process_virtual_memory_bytes", "gauge", "Virtual memory.", "virtualBytes"],
  ["process_virtual_memory_max_bytes", "gauge", "Limit of virtual memory.", "maxVirtualBytes"],
  ["process_open_fds", "gauge", "Open file descriptors.", "openFiles"],
  ["process_max_fds", "gauge", "Limit of open file descriptors.", "maxFiles"],
  ["process_network_receive_bytes_total", "counter", "Bytes received.", "receivedBytes"],
  ["process_network_transmit_bytes_total", "counter", "Bytes sent.", "transmittedBytes"],
  ["os_fd_used", "gauge", "Used file descriptors.", "openFiles"],
  ["os_fd_limit", "gauge", "Limit of file descriptors.", "maxFiles"],
];

export function registerProcessMetrics(
  registry: MetricsRegistry,
  files: ProcessFiles = linuxFiles,
): void {
  let facts: ProcessFacts;
  let memory: MemoryUsage;
  registry.onScrape(() => {
    facts = readProcessFacts(files);
    memory = memoryUsage();
  });
  for (const [name, type, help, fact] of declarations) {
    registry.add({
      name,
      type,
      help,
      writeSeries(output) {
        const value = facts[fact];
        if (!Number.isNaN(value)) output.sample(name, "", value);
      },
    });
  }
  const addMemory = (name: string, help: string, read: () => number): void => {
    const gauge = new Gauge();
    gauge.readFrom(read);
    registry.add({
      name,
      type: "gauge",
      help,
      writeSeries: (output) => output.instrument(name, "", gauge),
    });
  };
  addMemory(
    "nodejs_heap_size_total_bytes",
    "Heap reserved by the runtime.",
    () => memory.heapTotal,
  );
  addMemory("nodejs_heap_size_used_bytes", "Heap in use.", () => memory.heapUsed);
  addMemory("nodejs_external_memory_bytes", "Memory outside the heap.", () => memory.external);
}
