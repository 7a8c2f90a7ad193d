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

/** Cases that share members. The reads run before the writes. */
export interface CaseGroup<T> {
  readonly reads: readonly T[];
  readonly writes: readonly T[];
}

/** h2load cross-checks the load generator. Its cases run only with --h2load. */
function loadsOf(operation: UnaryOperation): (UnaryCase | H2loadCase)[] {
  return [
    ...shapes.map(([connections, streams]) => unaryCase(operation, connections, streams)),
    h2loadCase(operation, 100, 10),
    h2loadCase(operation, 1000, 1),
  ];
}

export const singleCases: CaseGroup<BenchCase> = {
  reads: [
    ...loadsOf("range"),
    unaryCase("serializable-range", 100, 10),
    unaryCase("page", 50, 1),
    countedPage,
  ],
  writes: [
    ...loadsOf("put"),
    { kind: "watch", name: "watch 100x10", connections: 100, watchersPerStream: 10 },
    { kind: "watch", name: "watch 1000x1", connections: 1000, watchersPerStream: 1 },
  ],
};

/** Which member of a cluster the clients are connected to. */
export type ClusterRole = "leader" | "follower";

/** A case against one member of a three-member cluster. */
export interface ClusterCase {
  readonly role: ClusterRole;
  readonly load: UnaryCase | H2loadCase;
}

function byRole(load: UnaryCase | H2loadCase): ClusterCase[] {
  const roles = ["leader", "follower"] as const;
  return roles.map((role) => ({ role, load: { ...load, name: `cluster ${load.name} ${role}` } }));
}

export const clusterCases: CaseGroup<ClusterCase> = {
  reads: loadsOf("range").flatMap(byRole),
  writes: loadsOf("put").flatMap(byRole),
};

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
