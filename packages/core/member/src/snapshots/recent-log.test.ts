import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MemoryStorage } from "@kvorum/raft";
import { RecentLog } from "./recent-log.ts";

function setUp(retainedCount: number) {
  const log = new MemoryStorage();
  const state = {
    matches: [] as number[],
    confState: raftpb.createConfState() as raftpb.ConfState | null,
  };
  const progress = () => state.matches.map((match) => ({ match }));
  const recent = new RecentLog({
    log,
    retainedCount: () => retainedCount,
    progress,
  });
  const apply = (count: number): void => {
    for (let i = 0; i < count; i++) {
      log.append([{ Type: 0, Index: log.lastIndex() + 1, Term: 1, Data: null }]);
      recent.applied(log.lastIndex(), () => state.confState);
    }
  };
  const age = (): void => recent.tick(() => state.confState);
  /** The last entry that has left memory, and the last one that a follower must have. */
  const positions = () => [log.firstIndex() - 1, recent.start.index];
  return { age, apply, positions, recent, state };
}

test("under load, memory holds the retained number of entries, or a quarter more", () => {
  const { apply, positions } = setUp(100);
  apply(125);
  assert.deepEqual(positions(), [0, 0]);
  apply(1);
  assert.deepEqual(positions(), [26, 26]);
  const alone = setUp(0);
  alone.apply(3);
  assert.deepEqual(alone.positions(), [3, 3]);
});

test("old entries leave memory, but a follower that lacks them still needs no snapshot", () => {
  const { age, apply, positions, recent } = setUp(100);
  apply(50);
  age();
  apply(10);
  assert.deepEqual(positions(), [0, 0]);
  age();
  assert.deepEqual(positions(), [50, 0]);
  assert.equal(recent.ring.entriesFrom(2, Infinity)?.entries.at(-1)?.Index, 50);
  age();
  apply(66);
  assert.deepEqual(positions(), [60, 26]);
});

test("a leader keeps the old entries that a follower lacks", () => {
  const { age, apply, positions, state } = setUp(100);
  state.matches = [50, 20, 50];
  apply(50);
  age();
  age();
  assert.deepEqual(positions(), [20, 0]);
});

test("nothing is dropped while the configuration of the applied index is unknown", () => {
  const { age, apply, positions, state } = setUp(10);
  state.confState = null;
  apply(50);
  age();
  age();
  assert.deepEqual(positions(), [0, 0]);
});
