/** The figures of the summary in docs/reference/benchmarks.md, of its charts and of the README. */

export interface Highlight {
  readonly title: string;
  readonly detail: string;
  readonly case: string;
  readonly figure: string;
  readonly chart?: "throughput" | "costs";
}

const PUTS = { title: "Puts of 256 B", case: "mutual TLS put 256 B" };
const MEDIUM_PUTS = { title: "Puts of 3 KB", case: "mutual TLS put 3 KB" };
const LARGE_PUTS = { title: "Puts of 8 KB", case: "mutual TLS put 8 KB" };
const READS = { title: "Reads", case: "mutual TLS range" };
const CPU = { detail: "CPU per request", figure: "CPU" };
const DEVICE_BYTES = "bytes written to the device";
const P99 = { detail: "p99", figure: "p99" };

function rate(detail: string) {
  return { detail, figure: "throughput", chart: "throughput" } as const;
}

function one(
  title: string,
  detail: string,
  name: string,
  figure: string,
  places: Pick<Highlight, "chart"> = {},
): Highlight {
  return { title, detail, case: name, figure, ...places };
}

const ONE_CORE = "One core, TLS";
const MODEL = "A model of four cores, TLS";
const STORE = "500,000 keys";

/**
 * At most eight rows, including one on which Kvorum loses. Each must be understandable without the
 * benchmark page, which does not repeat them. A row is omitted until its case has been measured.
 */
export const readmeHighlights: readonly Highlight[] = [
  one(ONE_CORE, "gets on 500 connections", "per core", "get 500x1"),
  one(ONE_CORE, "puts on 500 connections", "per core", "put 256 B 500x1"),
  one(MODEL, "gets on 500 connections", "model of four cores", "get 500x1"),
  one(STORE, "from a snapshot to the first read", "recovery", "restore, to the first read"),
  one(STORE, "restart after a crash", "recovery", "restart after a crash"),
  one(STORE, "a follower catches up on 100,000 writes", "recovery", "a follower catches up"),
  one("The leader is killed", "time to the next write", "failover", "next acknowledged write"),
  one("etcdctl get", "whole command", "start", "etcdctl get"),
];

/** By the name of the page's generated region. */
export const highlights: Readonly<Record<string, readonly Highlight[]>> = {
  capacity: [
    one("Gets", "100 connections, 10 calls each", "per core", "get 100x10"),
    one("Puts", "100 connections, 10 calls each", "per core", "put 256 B 100x10"),
    one("Lists of 50 kB", "10 connections", "per core", "list of 50 kB 10x4"),
    one("Puts", "one client", "per core", "put 256 B 1x1"),
  ],
  cores: [
    one("Puts", "500 connections", "model of four cores", "put 256 B 500x1"),
    one("Gets", "100 connections, 10 calls each", "model of four cores", "get 100x10"),
  ],
  deployed: [
    one("300 requests/s", "CPU", "everyday load", "300/s, CPU"),
    one("300 requests/s", "p99", "everyday load", "300/s, p99"),
    one("Everyday load", "anonymous memory", "everyday load", "anonymous memory"),
    one("Control plane", "CPU time", "control plane", "CPU"),
    one("Control plane", "peak anonymous memory", "control plane", "peak anonymous memory"),
    one("Control plane", "bytes written to the disk", "control plane on ext4", DEVICE_BYTES),
    one(
      "Control plane",
      "the same without a journal",
      "control plane on ext4 without a journal",
      DEVICE_BYTES,
    ),
    one(
      "Control plane",
      "bytes written by the process",
      "control plane",
      "bytes written by the process",
    ),
    { ...PUTS, ...rate("mutual TLS, 1,000 clients") },
    { ...PUTS, ...P99 },
    { ...PUTS, ...CPU },
    one(PUTS.title, "gRPC and HTTP on one port", `${PUTS.case}, shared port`, "throughput"),
    { ...MEDIUM_PUTS, ...rate("mutual TLS, 100 clients") },
    { ...MEDIUM_PUTS, detail: "cold", figure: "cold throughput" },
    { ...LARGE_PUTS, ...rate("mutual TLS, 100 clients") },
    { ...READS, ...rate("mutual TLS, 1,000 clients") },
    { ...READS, ...P99, detail: "p99 with handshakes" },
    { ...READS, detail: "p99 without handshakes", figure: "p99 without handshakes" },
  ],
  plain: [
    one("Reads", "Go client, 1,000 connections", "Go client range 1000x1", "throughput"),
    { title: "Reads", case: "range 1000x1", ...rate("no TLS, 1 member, 1,000 connections") },
    { title: "Puts", case: "put 1000x1", ...rate("no TLS, 1 member, 1,000 connections") },
    { title: "Watch events", case: "watch 100x10", ...rate("no TLS, 1 member, 1,000 watchers") },
    one("Kubernetes mix", "update, p50", "kubernetes mix", "update, p50"),
  ],
  faults: [
    one("Isolated member", "p99 of all calls", "isolated member", "calls, p99"),
    one("Distance", "puts, 70 ms between members", "distance 70 ms between members", "puts"),
    one("Slow disk", "leader", "slow disk on the leader", "put, p50", { chart: "costs" }),
    one("Stalled disk", "failed calls", "stalled disk on the leader", "failed calls"),
    one("Flood", "large reads; needs rate limits", "flood", "large ranges, p99", {
      chart: "costs",
    }),
  ],
  operations: [
    one("Idle CPU", "steady state, 20 to 40 s", "idle", "CPU from 20 to 40 s", { chart: "costs" }),
    one(STORE, "snapshot save", "recovery", "snapshot save", { chart: "costs" }),
    one(STORE, "a new member serves", "recovery", "a new member serves", { chart: "costs" }),
    one(STORE, "HashKV", "recovery", "HashKV", { chart: "costs" }),
    one("400 MB of values", "longest put in a compaction", "large store", "compaction, stall"),
    one("Memory", "after a restart", "memory", "restarted, resident", { chart: "costs" }),
    one("Startup", "CPU", "start", "CPU until healthy"),
    one("Audit log", "put throughput kept", "audit log", "put, audit, throughput kept"),
  ],
};
