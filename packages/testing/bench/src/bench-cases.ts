/**
 * The benchmark cases in execution order: reads on a prefilled and restarted store, then writes,
 * then watch fan-out. Reads run first because etcd 3.4 is several times slower right after many
 * puts, a defect that would skew the comparison.
 */

import type { UnaryOperation } from "./load-plan.ts";

interface CaseBase {
  readonly name: string;
  readonly connections: number;
}

export interface UnaryCase extends CaseBase {
  readonly kind: "unary";
  readonly operation: UnaryOperation;
  readonly streams: number;
  /** If set, requests use only the first `keysCount` keys of the store. */
  readonly keysCount?: number;
  /** Keys on a page; 100 by default. */
  readonly pageKeys?: number;
}

export interface WatchCase extends CaseBase {
  readonly kind: "watch";
  readonly watchersPerStream: number;
}

/** A case in which nghttp2's h2load sends the same request repeatedly. */
export interface H2loadCase extends CaseBase {
  readonly kind: "h2load";
  readonly operation: UnaryOperation;
  readonly streams: number;
}

export type BenchCase = UnaryCase | WatchCase | H2loadCase;

const shapes: readonly (readonly [connections: number, streams: number])[] = [
  [100, 10],
  [1000, 1],
  [1, 1],
];

function unaryCase(operation: UnaryOperation, connections: number, streams: number): UnaryCase {
  return {
    kind: "unary",
    name: `${operation} ${connections}x${streams}`,
    operation,
    connections,
    streams,
  };
}

function h2loadCase(operation: UnaryOperation, connections: number, streams: number): H2loadCase {
  return {
    kind: "h2load",
    name: `h2load ${operation} ${connections}x${streams}`,
    operation,
    connections,
    streams,
  };
}

const countedPage: UnaryCase = {
  ...unaryCase("page", 50, 1),
  name: "page of 20000 keys",
  keysCount: 20_000,
};

export const readCases: readonly BenchCase[] = [
  ...shapes.map(([connections, streams]) => unaryCase("range", connections, streams)),
  unaryCase("serializable-range", 100, 10),
  unaryCase("page", 50, 1),
  countedPage,
];

export const writeCases: readonly BenchCase[] = [
  ...shapes.map(([connections, streams]) => unaryCase("put", connections, streams)),
  { kind: "watch", name: "watch 100x10", connections: 100, watchersPerStream: 10 },
  { kind: "watch", name: "watch 1000x1", connections: 1000, watchersPerStream: 1 },
];

/** Read cases that cross-check the load generator. They run only with --h2load. */
export const h2loadReadCases: readonly BenchCase[] = [
  h2loadCase("range", 100, 10),
  h2loadCase("range", 1000, 1),
];

export const h2loadWriteCases: readonly BenchCase[] = [
  h2loadCase("put", 100, 10),
  h2loadCase("put", 1000, 1),
];

/** Which member of a cluster the clients are connected to. */
export type ClusterRole = "leader" | "follower";

/** A case against one member of a three-member cluster. */
export interface ClusterCase {
  readonly role: ClusterRole;
  readonly load: UnaryCase | H2loadCase;
}

function clusterCases(
  load: UnaryCase | H2loadCase,
  roles: readonly ClusterRole[] = ["leader", "follower"],
): ClusterCase[] {
  return roles.map((role) => ({ role, load: { ...load, name: `cluster ${load.name} ${role}` } }));
}

/** Cluster read cases. As with a single member, they run before the writes. */
export const clusterReadCases: readonly ClusterCase[] = [
  ...clusterCases(unaryCase("range", 100, 10)),
  ...clusterCases(unaryCase("range", 1000, 1)),
  ...clusterCases(unaryCase("range", 1, 1)),
];

export const clusterWriteCases: readonly ClusterCase[] = [
  ...clusterCases(unaryCase("put", 100, 10)),
  ...clusterCases(unaryCase("put", 1000, 1)),
  ...clusterCases(unaryCase("put", 1, 1)),
];

/** Cluster cases that run only with --h2load. */
export const h2loadClusterCases: {
  readonly reads: readonly ClusterCase[];
  readonly writes: readonly ClusterCase[];
} = {
  reads: h2loadReadCases.flatMap((one) => clusterCases(one as H2loadCase)),
  writes: h2loadWriteCases.flatMap((one) => clusterCases(one as H2loadCase)),
};

/**
 * A case in which a member catches up on many missed entries. Runs separately from the load cases.
 */
export interface CatchUpCase {
  readonly name: string;
  /** Extra flags for all members. They determine whether catch-up uses the log or a snapshot. */
  readonly flags: readonly string[];
}

export const catchUpCases: readonly CatchUpCase[] = [
  // With default settings, neither server retains this many log entries, so the leader sends a
  // snapshot.
  { name: "cluster catch-up by snapshot", flags: [] },
  { name: "cluster catch-up by log", flags: ["--snapshot-count", "10000000"] },
];

/**
 * The case that measures memory and startup time with a large store. Runs separately from the load
 * cases.
 */
export const MEMORY_CASE = "memory";

/** CPU time per request, compared with the previous release. */
export const CPU_CASE = "cpu per request";

export const cpuCases: readonly BenchCase[] = [
  unaryCase("range", 100, 10),
  unaryCase("range", 1000, 1),
  { ...countedPage, name: "range of 10 keys", pageKeys: 10 },
  countedPage,
  unaryCase("put", 100, 10),
  { kind: "watch", name: "watch 100x10", connections: 100, watchersPerStream: 10 },
];
