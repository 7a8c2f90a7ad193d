/**
 * Plans and results of a load process. They are plain JSON so that they can be passed between
 * processes.
 */

export type UnaryOperation = "put" | "range" | "serializable-range" | "page";

interface LoadTarget {
  readonly port: number;
  /** The same seed yields the same key sequence on each connection. */
  readonly seed: number;
  /**
   * Each key consists of this prefix and a zero-padded number. The whole key is `keyBytes` long.
   */
  readonly keyPrefix: string;
  readonly keyBytes: number;
  readonly keysCount: number;
  readonly valueBytes: number;
  /** The processes whose CPU time is reported as `serverCpuUs`. */
  readonly serverPids?: readonly number[];
}

/** A closed-loop load: each stream sends its next request once the previous response arrives. */
export interface UnaryPlan extends LoadTarget {
  readonly kind: "unary";
  readonly operation: UnaryOperation;
  readonly connections: number;
  /** Concurrent calls on each connection. */
  readonly streams: number;
  readonly warmUpMs: number;
  readonly durationMs: number;
  /** The measurement continues until there are this many responses; 1 by default. */
  readonly minReplies?: number;
  /** Keys per page. Used only by the "page" operation. */
  readonly pageKeys: number;
  /** If false, headers are sent as literals, without HPACK's dynamic table. */
  readonly indexing: boolean;
}

/** Returns a plan for one client on 5,000 keys, as the base for a scenario's plans. */
export function smallLoad(target: Pick<UnaryPlan, "operation" | "port" | "seed">): UnaryPlan {
  return {
    ...target,
    kind: "unary",
    keyPrefix: "bench/",
    keyBytes: 16,
    keysCount: 5000,
    valueBytes: 256,
    connections: 1,
    streams: 1,
    warmUpMs: 0,
    durationMs: 0,
    pageKeys: 1,
    indexing: true,
  };
}

/** Writes every key once, in order, in transactions. */
export interface PrefillPlan extends LoadTarget {
  readonly kind: "prefill";
  readonly connections: number;
  readonly streams: number;
  /** Puts per transaction. At most 128, the servers' default limit. */
  readonly txnPuts: number;
}

/**
 * Opens watchers on one prefix and then writes under it. Finishes when every watcher has received
 * every event.
 */
export interface WatchPlan extends LoadTarget {
  readonly kind: "watch";
  readonly connections: number;
  readonly streamsPerConnection: number;
  readonly watchersPerStream: number;
  readonly puts: number;
  /** Puts in flight. */
  readonly putStreams: number;
}

export type LoadPlan = UnaryPlan | PrefillPlan | WatchPlan;

export interface LoadResult {
  /** Number of requests (or events, for a watch plan) in the measured interval. */
  readonly count: number;
  readonly elapsedMs: number;
  readonly perSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
  readonly p999Us: number;
  readonly maxUs: number;
  readonly meanUs: number;
  readonly replyBytes: number;
  /** The load process's CPU time (user and system) per counted request. */
  readonly clientCpuUs: number;
  /**
   * The CPU time of `serverPids` per counted request, during the measured interval only. Absent if
   * the plan has no `serverPids`.
   */
  readonly serverCpuUs?: number;
}
