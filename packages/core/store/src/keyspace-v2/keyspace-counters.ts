/** This member's v2 store operation counters, for `/v2/stats/store` and the metrics. */

export interface OperationCounter {
  succeeded: number;
  failed: number;
}

export interface KeyspaceCounters {
  readonly gets: OperationCounter;
  readonly recursiveGets: OperationCounter;
  readonly sets: OperationCounter;
  readonly creates: OperationCounter;
  readonly updates: OperationCounter;
  readonly deletes: OperationCounter;
  readonly compareAndSwaps: OperationCounter;
  readonly compareAndDeletes: OperationCounter;
  expirations: number;
  watches: number;
}

export function createKeyspaceCounters(): KeyspaceCounters {
  const counter = (): OperationCounter => ({ succeeded: 0, failed: 0 });
  return {
    gets: counter(),
    recursiveGets: counter(),
    sets: counter(),
    creates: counter(),
    updates: counter(),
    deletes: counter(),
    compareAndSwaps: counter(),
    compareAndDeletes: counter(),
    expirations: 0,
    watches: 0,
  };
}
