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

/**
 * At most eight rows, including one on which Kvorum loses. Each must be understandable without the
 * benchmark page. A row is omitted until its case has been measured.
 */
export const readmeHighlights: readonly Highlight[] = [
  one("300 requests/s to three members", "p99 latency", "everyday load", "300/s, p99"),
  one("Kubernetes with 1,000 pods on one member", "CPU time", "control plane", "CPU"),
  one(
    "Kubernetes with 1,000 pods on one member",
    "bytes written to the disk",
    "control plane on ext4",
    DEVICE_BYTES,
  ),
  one("1,000 TLS clients of three members", "reads", READS.case, "throughput"),
  one("100 TLS clients of three members", "puts of 3 KB", MEDIUM_PUTS.case, "throughput"),
  one("The leader is killed", "time to the next write", "failover", "next acknowledged write"),
  one(
    "The leader's disk stalls for 20 s",
    "failed calls",
    "stalled disk on the leader",
    "failed calls",
  ),
  one(
    "A follower has missed 100,000 writes",
    "time to catch up",
    "cluster catch-up by snapshot",
    "catch-up",
  ),
];

/** By the name of the page's generated region. */
export const highlights: Readonly<Record<string, readonly Highlight[]>> = {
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
    one("Failover", "leader killed", "failover", "next acknowledged write", {
      chart: "costs",
    }),
    one("Isolated member", "p99 of all calls", "isolated member", "calls, p99"),
    one("Distance", "puts, 70 ms between members", "distance 70 ms between members", "puts"),
    one("Slow disk", "leader", "slow disk on the leader", "put, p50", { chart: "costs" }),
    one("Flood", "large reads; needs rate limits", "flood", "large ranges, p99", {
      chart: "costs",
    }),
  ],
  operations: [
    one("Idle CPU", "first 5 s after startup", "idle", "CPU after startup", { chart: "costs" }),
    one("Idle CPU", "11 to 16 s after startup", "idle", "CPU from 11 to 16 s"),
    one("Idle CPU", "steady state, 20 to 40 s", "idle", "CPU from 20 to 40 s", { chart: "costs" }),
    one("Follower catch-up", "by snapshot", "cluster catch-up by snapshot", "catch-up", {
      chart: "costs",
    }),
    one("400 MB of values", "restart after SIGKILL", "large store", "restart after SIGKILL"),
    one("400 MB of values", "longest put in a compaction", "large store", "compaction, stall"),
    one("HashKV", "200 MB", "backup", "HashKV", { chart: "costs" }),
    one("Memory", "after a restart", "memory", "restarted, resident", { chart: "costs" }),
    one("Startup", "CPU", "start", "CPU until healthy"),
    one("etcdctl get", "whole command", "start", "etcdctl get", { chart: "costs" }),
    one("Audit log", "put throughput kept", "audit log", "put, audit, throughput kept"),
  ],
};
