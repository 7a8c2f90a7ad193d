import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import type { RawNode } from "@kvorum/raft";
import { MAX_QUEUED_BYTES } from "../common/limits.ts";
import { PendingRequests } from "./pending-requests.ts";
import { RaftInbox } from "./raft-inbox.ts";

/** After the test, the inbox is drained and must count no bytes. */
function make(t: TestContext) {
  const node = {
    role: "leader",
    capacityBytes: 0,
    canReachLead: true,
    leadTransferee: 0n,
    isRejecting: false,
    isRemovedLeader: false,
    hasPendingChange: false,
    lead: 3n,
    leadSilenceTicks: 0,
  };
  const taken: string[] = [];
  const outcomes: string[] = [];
  const proposals = new PendingRequests(0);
  const clock = new FakeTime();
  const queue = new RaftInbox({
    proposals,
    clock,
    mayHaveGo: () => false,
    isBehind: () => false,
    mayChange: ({ nodeId }) => nodeId !== 6n,
    reject: ({ from }) => void taken.push(`rejected ${from}`),
    proposalCapacityOf: () => node.capacityBytes,
    node: {
      get role() {
        return node.role;
      },
      get canReachLead() {
        return node.canReachLead;
      },
      get leadTransferee() {
        return node.leadTransferee;
      },
      get isRemovedLeader() {
        return node.isRemovedLeader;
      },
      get hasPendingChange() {
        return node.hasPendingChange;
      },
      get lead() {
        return node.lead;
      },
      get leadSilenceTicks() {
        return node.leadSilenceTicks;
      },
      propose: (datas: readonly Uint8Array[]) => {
        if (node.isRejecting) return "dropped";
        taken.push(`entries ${datas.map((data) => data[0]).join(" ")}`);
        return null;
      },
      proposeConfChange: ({ nodeId }: raftpb.ConfChange) => void taken.push(`change ${nodeId}`),
      step: ({ from }: raftpb.Message) => {
        if (node.isRejecting) return "dropped";
        taken.push(`forwarded by ${from}`);
        return null;
      },
    } as unknown as RawNode,
  });
  const initial = { ...node };
  t.after(() => {
    Object.assign(node, initial);
    queue.propose();
    assert.equal(queue.queuedBytes, 0);
  });
  const add = (id: number, isWanted = true, data = Uint8Array.of(id)): void => {
    const failed = (error: Error): void => void outcomes.push(`${id}: ${error.message}`);
    proposals.add(id, { isWanted, settled: () => {}, failed }, id);
    queue.add(id, data);
  };
  return { node, taken, outcomes, proposals, queue, clock, add };
}

const change = { ...raftpb.createConfChange(), nodeId: 9n };
const wanted = (): boolean => true;
const forwarded = {
  ...raftpb.createMessage(),
  type: raftpb.MessageType.MsgProp,
  from: 2n,
  entries: [{ ...raftpb.createEntry(), Data: Uint8Array.of(1) }],
};

test("all queued proposals are submitted to raft together", (t) => {
  const { queue, taken, add } = make(t);
  add(1);
  add(2);
  queue.addChange(change, wanted);
  assert.equal(queue.hold(forwarded), false, "the forwarded proposal is not held");
  queue.propose();
  assert.deepEqual(taken, ["entries 1 2", "change 9"]);
  assert.ok(queue.isEmpty);
});

test("without a leader or during a leadership transfer, proposals wait until their requests time out", (t) => {
  for (const closed of [{ canReachLead: false }, { leadTransferee: 2n }]) {
    const { node, proposals, queue, taken, outcomes, add } = make(t);
    Object.assign(node, closed);
    add(1);
    add(5);
    queue.addChange(change, wanted);
    assert.equal(queue.hold(forwarded), true);
    queue.propose();
    assert.deepEqual(taken, []);
    proposals.withdraw(1);
    queue.propose();
    Object.assign(node, { canReachLead: true, leadTransferee: 0n });
    queue.propose();
    assert.deepEqual(taken, ["forwarded by 2", "entries 5", "change 9"]);
    assert.deepEqual(outcomes, []);
  }
});

test("proposals wait while the leader is unreachable or unresponsive", (t) => {
  const { node, queue, taken, add } = make(t);
  queue.contact.lost(2n);
  add(1);
  queue.propose();
  queue.contact.lost(3n);
  add(2);
  queue.propose();
  queue.contact.received(2n);
  queue.propose();
  assert.deepEqual(
    taken,
    ["entries 1"],
    "contact with another member does not make the leader reachable",
  );
  queue.contact.received(3n);
  queue.propose();
  assert.deepEqual(taken, ["entries 1", "entries 2"]);
  node.leadSilenceTicks = 3;
  add(4);
  queue.propose();
  queue.contact.lost(3n);
  node.leadSilenceTicks = 0;
  queue.propose();
  assert.equal(taken.length, 2);
  node.lead = 5n;
  queue.propose();
  assert.equal(taken[2], "entries 4", "proposals resume under a new leader");
});

test("conf changes wait until the leader has applied the previous one", (t) => {
  const { node, queue, taken, add } = make(t);
  const entry = { ...raftpb.createEntry(), Type: raftpb.EntryType.EntryConfChange };
  node.hasPendingChange = true;
  assert.equal(queue.hold(forwarded), false, "other proposals are not held");
  assert.equal(queue.hold({ ...forwarded, from: 4n, entries: [entry] }), true);
  queue.addChange(change, wanted);
  let isWanted = true;
  queue.addChange({ ...change, nodeId: 8n }, () => isWanted);
  add(1);
  assert.ok(queue.isReady);
  queue.propose();
  assert.deepEqual(taken, ["entries 1"]);
  assert.equal(queue.isReady, false, "another loop iteration would make no progress");
  isWanted = false;
  node.hasPendingChange = false;
  assert.ok(queue.isReady);
  queue.propose();
  assert.deepEqual(taken, ["entries 1", "forwarded by 4", "change 9"]);
  assert.ok(queue.isEmpty);
});

test("a follower's conf change is revalidated after waiting for another change", (t) => {
  const { node, queue, taken } = make(t);
  node.hasPendingChange = true;
  for (const nodeId of [6n, 7n]) {
    const Data = raftpb.encodeConfChange({ ...change, nodeId });
    const Type = raftpb.EntryType.EntryConfChange;
    queue.hold({ ...forwarded, from: nodeId, entries: [{ ...raftpb.createEntry(), Type, Data }] });
  }
  node.hasPendingChange = false;
  queue.propose();
  assert.deepEqual(taken, ["forwarded by 7"]);
});

test("a follower is notified when raft has no capacity for its held proposal", (t) => {
  const { node, queue, taken } = make(t);
  node.leadTransferee = 2n;
  queue.hold(forwarded);
  Object.assign(node, { leadTransferee: 0n, isRejecting: true });
  queue.propose();
  assert.deepEqual(taken, ["rejected 2"]);
});

test("each forwarded proposal is dropped if no leader is elected in time", (t) => {
  const { node, queue, taken, clock } = make(t);
  node.leadTransferee = 2n;
  queue.hold(forwarded);
  Object.assign(node, { canReachLead: false, leadTransferee: 0n });
  clock.advance(4999);
  queue.hold({ ...forwarded, from: 4n });
  queue.propose();
  clock.advance(1);
  queue.propose();
  assert.equal(queue.isEmpty, false);
  node.canReachLead = true;
  queue.propose();
  assert.deepEqual(taken, ["forwarded by 4"]);
});

test("proposals that raft rejects fail immediately, and held forwarded proposals are bounded", (t) => {
  const { node, queue, outcomes, add } = make(t);
  node.isRejecting = true;
  add(1);
  queue.propose();
  node.isRemovedLeader = true;
  add(2);
  queue.propose();
  assert.deepEqual(outcomes, ["1: etcdserver: too many requests", "2: etcdserver: no leader"]);
  node.leadTransferee = 2n;
  let held = 0;
  while (queue.hold(forwarded)) held++;
  assert.equal(held, 1000);
  node.leadTransferee = 0n;
  queue.propose();
  node.leadTransferee = 2n;
  const entry = { ...raftpb.createEntry(), Data: new Uint8Array(20 << 20) };
  for (held = 0; queue.hold({ ...forwarded, entries: [entry] });) held++;
  assert.equal(held, 3);
});

test("proposals canceled while waiting are not submitted once there is a leader", (t) => {
  const { node, queue, taken, add } = make(t);
  node.canReachLead = false;
  let isWanted = true;
  add(1);
  queue.addChange(change, () => isWanted);
  queue.propose();
  add(2, false);
  isWanted = false;
  node.canReachLead = true;
  queue.propose();
  assert.deepEqual(taken, ["entries 1"]);
  assert.ok(queue.isEmpty);
});

test("a follower submits what its link can queue, in order, once, and only if still wanted", (t) => {
  const { node, proposals, queue, taken, add } = make(t);
  Object.assign(node, { role: "follower", capacityBytes: 2 });
  for (let id = 1; id <= 6; id++) add(id);
  queue.propose();
  node.capacityBytes = 0;
  assert.equal(queue.isReady, false, "another loop iteration would make no progress");
  queue.propose();
  assert.deepEqual(queue.queuedIds, [3, 4, 5, 6]);
  proposals.withdraw(4);
  node.capacityBytes = 2;
  assert.ok(queue.isReady);
  for (let i = 0; i < 3; i++) queue.propose();
  assert.deepEqual(taken, ["entries 1 2", "entries 3 5", "entries 6"]);
});

test("a former leader forwards held proposals only as far as its link can queue them", (t) => {
  const { node, queue, taken } = make(t);
  node.leadTransferee = 2n;
  const entries = [{ ...raftpb.createEntry(), Data: new Uint8Array(10) }];
  for (const from of [4n, 5n]) queue.hold({ ...forwarded, from, entries });
  Object.assign(node, { role: "follower", leadTransferee: 0n, capacityBytes: 1 });
  queue.propose();
  assert.deepEqual(taken, ["forwarded by 4"]);
  queue.propose();
  assert.deepEqual(taken, ["forwarded by 4", "forwarded by 5"]);
});

test("waiting proposals are bounded in bytes, and submitted or canceled ones free their share", (t) => {
  const { node, proposals, queue, outcomes, add } = make(t);
  node.role = "follower";
  const quarter = new Uint8Array(MAX_QUEUED_BYTES / 4);
  for (let id = 1; id <= 5; id++) add(id, true, quarter);
  proposals.withdraw(2);
  queue.propose();
  for (const id of [6, 7]) add(id, true, quarter);
  node.capacityBytes = 1;
  queue.propose();
  add(8, true, quarter);
  assert.deepEqual(queue.queuedIds, [3, 4, 6, 8]);
  assert.deepEqual(
    outcomes,
    [5, 7].map((id) => `${id}: etcdserver: too many requests`),
  );
});
