/** An effect loop with a real Raft node (member 1 of 3), and a fake WAL, store and transport. */

import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { MemoryStorage, MessageType, RawNode } from "@kvorum/raft";
import type { Wal } from "@kvorum/storage";
import type { ApplyOutcome, WatchHub } from "@kvorum/store";
import { EffectLoop } from "../log/effect-loop.ts";
import { PendingRequests } from "../log/pending-requests.ts";
import { ReadIndexes } from "../log/read-indexes.ts";

export const CONF_STATE = { ...raftpb.createConfState(), voters: [1n, 2n, 3n] };

/** The outcome of an entry that changes nothing. */
export const EMPTY_OUTCOME: ApplyOutcome = {
  requestField: 0,
  requestId: 0n,
  response: null,
  error: null,
  confChange: null,
  raiseNoSpace: false,
  compaction: null,
  keyspace: null,
  fault: null,
  isReplay: false,
};

const TYPE_NAMES = new Map<number, string>(
  Object.entries(MessageType).map(([name, type]) => [type, name]),
);

/** Records each sync with the records that it covers. */
class FakeWal {
  lastSyncMs = 0;
  readonly isCutDue = false;
  /** Thrown by `sync`. */
  error: Error | null = null;
  readonly #trace: string[];
  readonly #unsynced: string[] = [];
  #state = raftpb.createHardState();
  #callback: ((error: Error | null) => void) | null = null;

  constructor(trace: string[]) {
    this.#trace = trace;
  }

  get needsSync(): boolean {
    return this.#unsynced.length > 0;
  }

  append({ entries, hardState }: Parameters<Wal["append"]>[0]): void {
    for (const { Index } of entries) this.#unsynced.push(`entry ${Index}`);
    if (hardState === null) return;
    const { term, vote } = hardState;
    if (term !== this.#state.term || vote !== this.#state.vote) {
      this.#unsynced.push(`term ${term} vote ${vote}`);
    }
    this.#state = hardState;
  }

  saveCommitIndex(): void {
    this.#unsynced.push(`commit ${this.#state.commit}`);
  }

  saveSnapshot({ index }: { index: number }): void {
    this.#unsynced.push(`snapshot ${index}`);
  }

  sync(): void {
    if (this.error !== null) throw this.error;
    this.#trace.push(`sync ${this.#unsynced.splice(0).join(", ")}`);
  }

  syncAsync(callback: (error: Error | null) => void): void {
    this.#trace.push(`start sync ${this.#unsynced.splice(0).join(", ")}`);
    this.#callback = callback;
  }

  finishSync(error: Error | null = null): void {
    const callback = this.#callback!;
    this.#callback = null;
    callback(error);
  }
}

export function createLoopFixture(voters = CONF_STATE.voters) {
  const trace: string[] = [];
  const failures: unknown[] = [];
  /** The callbacks that complete a store replacement. */
  const installs: (() => void)[] = [];
  const time = new FakeTime();
  const wal = new FakeWal(trace);
  const log = new MemoryStorage();
  log.setInitialConfState({ ...CONF_STATE, voters });
  const node = new RawNode({
    id: 1n,
    storage: log,
    draw: () => 0,
    electionTicks: 10,
    heartbeatTicks: 1,
    maxMessageBytes: 1 << 20,
    maxEarlyEntries: 3,
    maxEarlyBytes: 100,
    preVote: false,
    quietCommits: true,
    asyncStorageWrites: true,
  });
  const readIndexes = new ReadIndexes({ nextContext: () => Uint8Array.of(1), timeoutMs: 7000 });
  const proposals = new PendingRequests(0);
  for (const id of [1, 2, 3]) proposals.add(id, { settled() {}, failed() {} }, 0);
  const loop = new EffectLoop({
    settings: { electionTimeoutMs: 1000, heartbeatIntervalMs: 100 },
    node,
    log,
    wal: wal as unknown as Wal,
    store: {
      startApply: () => EMPTY_OUTCOME,
      resumeApply: () => EMPTY_OUTCOME,
      setConfState: () => {},
      watchHub: { hold: () => {}, release: () => {} } as WatchHub,
    },
    replacement: {
      save: () => void trace.push("save snapshot file"),
      install: (_snapshot, _arrived, done) => {
        trace.push("install store");
        installs.push(done);
      },
    },
    proposals,
    readIndexes,
    clock: time,
    timers: time,
    scheduler: new Scheduler({ clock: time, timers: time }, 0),
    appliedIndex: 0,
    hardState: log.hardState(),
  });
  loop.attach({
    send: (messages) => {
      for (const { type, to, index, entries } of messages) {
        const last = type === MessageType.MsgApp ? index + entries.length : index;
        trace.push(`${TYPE_NAMES.get(type)} to ${to}${last === 0 ? "" : ` up to ${last}`}`);
      }
    },
    applied: (_outcome, { Index }) => void trace.push(`apply ${Index}`),
    failed: (error) => void failures.push(error),
    mayChange: () => true,
    mayHaveGo: () => false,
    isBehind: () => false,
    proposalCapacityOf: () => Number.POSITIVE_INFINITY,
    admit: () => true,
    batchApplied: () => {},
    leaderChanged: () => {},
    rejected: () => {},
    snapshotTaken: () => {},
    replacingStore: () => {},
    storeReplaced: () => {},
    walSynced: () => {},
  });
  loop.run(() => {});
  /** Runs the scheduled iterations, and returns the effects since the last call. */
  const effects = (): string[] => {
    time.advance(0);
    return trace.splice(0);
  };
  return { loop, node, wal, readIndexes, failures, installs, effects };
}
