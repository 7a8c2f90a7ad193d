import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { MAX_HOLD_MS } from "../common/limits.ts";
import type { ArrivedStore } from "../disk/store-replacement.ts";
import { CONF_STATE, createLoopFixture } from "../testing/loop-fixture.ts";

const DATA = Uint8Array.of(7);

/** A message from member 2 in term 1. */
function message(type: number, fields: Partial<raftpb.Message> = {}): raftpb.Message {
  return { ...raftpb.createMessage(), type, from: 2n, to: 1n, term: 1, ...fields };
}

function append(index: number, commit = 0): raftpb.Message {
  const entries = [{ ...raftpb.createEntry(), Index: index, Term: 1, Data: DATA }];
  const logTerm = index === 1 ? 0 : 1;
  return message(MessageType.MsgApp, { index: index - 1, logTerm, entries, commit });
}

function snapshot(index: number): [raftpb.Message, ArrivedStore] {
  const metadata = { index, term: 1, confState: CONF_STATE };
  const offer = message(MessageType.MsgSnap, { snapshot: { data: null, metadata } });
  return [offer, { index } as ArrivedStore];
}

/** Member 1 follows member 2 and has applied entry 1. */
function follower() {
  const fixture = createLoopFixture();
  fixture.loop.receive([append(1, 1)]);
  fixture.wal.finishSync();
  fixture.effects();
  assert.deepEqual([fixture.loop.leaderId, fixture.loop.appliedIndex], [2n, 1]);
  return fixture;
}

/** Member 1 is the leader and has applied entry 1. Only member 2 responds. */
function leader() {
  const fixture = createLoopFixture();
  const { loop, node, wal } = fixture;
  loop.run(() => node.campaign());
  wal.finishSync();
  loop.receive([message(MessageType.MsgVoteResp)]);
  wal.finishSync();
  loop.receive([message(MessageType.MsgAppResp, { index: 1 })]);
  fixture.effects();
  assert.deepEqual([loop.leaderId, loop.appliedIndex], [1n, 1]);
  return fixture;
}

function soleVoter() {
  const fixture = createLoopFixture([1n]);
  fixture.loop.run(() => fixture.node.campaign());
  fixture.effects();
  return fixture;
}

test("entries that arrive during an asynchronous sync are acknowledged after the next one", () => {
  const { loop, wal, effects } = follower();
  for (const index of [2, 3, 4]) loop.receive([append(index)]);
  assert.deepEqual(effects(), ["start sync entry 2"]);
  wal.finishSync();
  assert.deepEqual(effects(), ["MsgAppResp to 2 up to 2", "start sync entry 3, entry 4"]);
  assert.equal(loop.isBusy, true);
  wal.finishSync();
  assert.deepEqual(effects(), ["MsgAppResp to 2 up to 4"]);
  assert.equal(loop.isBusy, false);
});

test("syncCommitIndex() calls back only after the commit index is synced", () => {
  const { loop, wal, effects } = follower();
  let isSynced = false;
  loop.syncCommitIndex(() => (isSynced = true));
  assert.deepEqual([effects(), isSynced], [["start sync commit 1"], false]);
  wal.finishSync();
  assert.deepEqual([effects(), isSynced], [[], true]);
});

test("a sole voter syncs inline, until a sync is slow", () => {
  const { loop, wal, effects } = soleVoter();
  wal.lastSyncMs = MAX_HOLD_MS + 1;
  loop.propose(1, DATA);
  assert.deepEqual(effects(), ["sync entry 2", "apply 2"]);
  loop.propose(2, DATA);
  assert.deepEqual(effects(), ["start sync entry 3"]);
});

test("a vote is sent only after it is durable", () => {
  const { loop, wal, effects } = createLoopFixture();
  loop.receive([message(MessageType.MsgVote)]);
  assert.deepEqual([effects(), loop.isVoting], [["start sync term 1 vote 2"], true]);
  wal.finishSync();
  assert.deepEqual([effects(), loop.isVoting], [["MsgVoteResp to 2"], false]);
});

test("a candidate requests votes only after its new term is durable", () => {
  const { loop, node, wal, effects } = createLoopFixture();
  loop.run(() => node.campaign());
  assert.deepEqual(effects(), ["start sync term 1 vote 1"]);
  wal.finishSync();
  assert.deepEqual(effects(), ["MsgVote to 2", "MsgVote to 3"]);
});

test("a leader sends appends before its local sync, and applies after a quorum has them", () => {
  const { loop, wal, effects } = leader();
  loop.propose(1, DATA);
  assert.deepEqual(effects(), ["MsgApp to 2 up to 2", "start sync entry 2"]);
  wal.finishSync();
  loop.receive([message(MessageType.MsgAppResp, { index: 2 })]);
  assert.ok(effects().includes("apply 2"));
});

test("a leader counts itself toward the quorum only after its local sync", () => {
  const { loop, wal, effects } = leader();
  loop.propose(1, DATA);
  effects();
  loop.receive([message(MessageType.MsgAppResp, { index: 2 })]);
  assert.deepEqual([effects(), loop.committedIndex], [[], 1]);
  wal.finishSync();
  assert.ok(effects().includes("apply 2"));
});

test("the proposals of one event-loop iteration share one append and one sync", () => {
  const { loop, effects } = leader();
  for (const id of [1, 2, 3]) loop.propose(id, DATA);
  assert.deepEqual(effects(), ["MsgApp to 2 up to 4", "start sync entry 2, entry 3, entry 4"]);
});

test("proposeAsLeader never forwards to another leader", () => {
  const { loop, effects } = follower();
  assert.deepEqual([loop.proposeAsLeader([DATA]), effects()], [false, []]);
  assert.equal(leader().loop.proposeAsLeader([DATA]), true);
});

test("a linearizable read waits until its read index is applied", () => {
  const { loop, wal, readIndexes, effects } = follower();
  const servedAt: number[] = [];
  readIndexes.add((error) => servedAt.push(error === null ? loop.appliedIndex : -1), 0);
  loop.schedule();
  assert.deepEqual(effects(), ["MsgReadIndex to 2"]);
  const entries = [{ ...raftpb.createEntry(), Data: Uint8Array.of(1) }];
  loop.receive([message(MessageType.MsgReadIndexResp, { index: 2, entries }), append(2, 1)]);
  wal.finishSync();
  effects();
  assert.deepEqual(servedAt, []);
  loop.receive([append(3, 2)]);
  effects();
  assert.deepEqual(servedAt, [2]);
});

test("a failed inline sync stops the loop, and nothing is applied", () => {
  const { loop, wal, failures, effects } = soleVoter();
  wal.error = new Error("EIO");
  loop.propose(1, DATA);
  assert.deepEqual([effects(), failures, loop.hasStopped], [[], [wal.error], true]);
});

test("a failed asynchronous sync stops the loop, and nothing is acknowledged or applied", () => {
  const { loop, wal, failures, effects } = follower();
  const error = new Error("EIO");
  loop.receive([append(2)]);
  assert.deepEqual(effects(), ["start sync entry 2"]);
  wal.finishSync(error);
  loop.receive([append(3, 3)]);
  loop.propose(1, DATA);
  assert.deepEqual([effects(), failures, loop.hasStopped], [[], [error], true]);
});

test("a sync that completes after stop() acknowledges nothing", () => {
  const { loop, wal, failures, effects } = follower();
  loop.receive([append(2)]);
  loop.stop();
  wal.finishSync();
  assert.deepEqual([effects(), failures], [["start sync entry 2"], []]);
});

test("a snapshot is synced, then installed, then acknowledged; later entries wait for it", () => {
  const { loop, wal, installs, failures, effects } = follower();
  assert.equal(loop.takeSnapshot(...snapshot(10)), true);
  assert.deepEqual(effects(), ["save snapshot file", "start sync snapshot 10"]);
  wal.finishSync();
  assert.deepEqual(effects(), ["install store"]);
  loop.receive([append(11, 11)]);
  assert.deepEqual([effects(), loop.isReplacingStore], [[], true]);
  installs[0]!();
  assert.deepEqual(effects(), ["start sync entry 11"]);
  wal.finishSync();
  assert.deepEqual(effects(), ["MsgAppResp to 2 up to 11", "apply 11"]);
  assert.deepEqual([loop.isReplacingStore, failures], [false, []]);
});

test("a snapshot at or below the commit index is not installed", () => {
  const { loop, effects } = follower();
  assert.equal(loop.takeSnapshot(...snapshot(1)), false);
  assert.deepEqual(effects(), ["MsgAppResp to 2 up to 1"]);
});

for (const [limit, bytes, appliedIndex] of [
  ["count", 1, 4],
  ["size", 50, 3],
] as const) {
  test(`committed entries are applied before their sync, up to the limit on their ${limit}`, () => {
    const { loop, node, wal, effects } = follower();
    for (let index = 2; index <= 9; index++) {
      const next = append(index, index);
      next.entries[0]!.Data = new Uint8Array(bytes);
      loop.receive([next]);
    }
    assert.ok(!effects().some((effect) => effect.startsWith("MsgAppResp")));
    assert.deepEqual([loop.appliedIndex, loop.settledIndex], [appliedIndex, 1]);
    wal.finishSync();
    effects();
    assert.deepEqual([loop.appliedIndex, loop.settledIndex], [appliedIndex + 1, 2]);
    wal.finishSync();
    effects();
    const { earlyCount, earlyBytes } = node.core.log.unstable;
    assert.deepEqual([loop.settledIndex, earlyCount, earlyBytes], [9, 0, 0]);
  });
}

test("a membership change, and the entries after it, are applied only after their sync", () => {
  const { loop, wal, effects } = follower();
  const change = append(3);
  change.entries[0]!.Type = raftpb.EntryType.EntryConfChange;
  change.entries[0]!.Data = raftpb.encodeConfChange({ nodeId: 4n });
  loop.receive([append(2), change, append(4, 4)]);
  effects();
  assert.equal(loop.appliedIndex, 2);
  wal.finishSync();
  effects();
  assert.equal(loop.appliedIndex, 4);
});

test("a snapshot resets the count of the entries that were applied before their sync", () => {
  const { loop, node, effects } = follower();
  loop.receive([append(2, 2)]);
  effects();
  loop.takeSnapshot(...snapshot(10));
  const { earlyCount, earlyBytes } = node.core.log.unstable;
  assert.deepEqual([loop.appliedIndex, earlyCount, earlyBytes], [2, 0, 0]);
});
