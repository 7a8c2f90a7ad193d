/** Tests how the inbox and the pending requests bind writes to a term and submit them again. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { RequestError, raftpb } from "@kvorum/proto";
import { MessageType, type RawNode } from "@kvorum/raft";
import {
  MAX_HTTP_RESUBMIT_AGE_MS,
  MAX_PROPOSAL_MESSAGES,
  MAX_RETAINED_BYTES,
} from "../common/limits.ts";
import { PendingRequests } from "./pending-requests.ts";
import { RaftInbox } from "./raft-inbox.ts";

function setUp() {
  const events: string[] = [];
  const state = { mayHaveGo: false, isBehind: false, isDropping: false };
  const node = {
    role: "follower",
    term: 1,
    lead: 2n,
    canReachLead: true,
    leadTransferee: 0n,
    leadSilenceTicks: 0,
    propose(entries: Uint8Array[], isBound: boolean) {
      if (state.isDropping) return "dropped";
      events.push(`${isBound ? "bound" : "unbound"} ${entries.map(([id]) => id).join(" ")}`);
      return null;
    },
  };
  const proposals = new PendingRequests(0);
  const clock = new FakeTime();
  const inbox = new RaftInbox({
    node: node as unknown as RawNode,
    proposals,
    clock,
    mayChange: () => true,
    mayHaveGo: () => state.mayHaveGo,
    isBehind: () => state.isBehind,
    proposalCapacityOf: () => Infinity,
    reject() {},
  });
  /** Proposes request `id` at the time `id`. */
  function add(id: number, { isFromClient = true, bytes = 1 } = {}) {
    const waiter = {
      isWanted: true,
      origin: isFromClient
        ? { metadata: () => undefined, requester: { via: "http" as const, mayHaveLeft: false } }
        : undefined,
      settled() {},
      failed: ({ code }: RequestError) => void events.push(`${id} ${code}`),
    };
    proposals.add(id, waiter, id, isFromClient ? "write" : "unbindable");
    inbox.add(id, new Uint8Array(bytes).fill(id, 0, 1));
    return waiter;
  }
  /** Returns the submissions and failures since the last call. */
  function submit() {
    inbox.propose();
    return events.splice(0);
  }
  const nextTerm = () => inbox.requeueLost(++node.term);
  const receive = (type: number, term: number, context: Uint8Array | null = null) =>
    inbox.received({ ...raftpb.createMessage(), type, term, context });
  /** Receives the vote request of a transfer's target. */
  const transfer = (term = node.term + 1) =>
    receive(MessageType.MsgVote, term, utf8ToBytes("CampaignTransfer"));
  return { state, clock, node, proposals, inbox, add, submit, nextTerm, receive, transfer };
}

test("lost writes are submitted again once per term and in order, unlike other proposals", () => {
  const { proposals, inbox, add, submit, nextTerm } = setUp();
  for (const id of [1, 2, 3, 4, 5]) add(id, { isFromClient: id !== 3 });
  assert.deepEqual(submit(), ["bound 1 2", "unbound 3", "bound 4 5"]);
  inbox.requeueLost(1);
  assert.deepEqual(submit(), [], "the writes may follow the first entry of their own term");
  proposals.take(2n);
  add(6);
  nextTerm();
  nextTerm();
  assert.deepEqual(submit(), ["bound 1 4 5 6"]);
  nextTerm();
  assert.deepEqual([submit(), inbox.queuedBytes], [["bound 1 4 5 6"], 0]);
});

test("after a lost leader, a caller that has left or half-closed gets no second submission", () => {
  const { proposals, add, submit, nextTerm } = setUp();
  const [canceled, halfClosed, late] = [add(1), add(2), add(3)];
  submit();
  canceled.isWanted = false;
  halfClosed.origin!.requester.mayHaveLeft = true;
  proposals.markOrphaned();
  nextTerm();
  late.isWanted = false;
  assert.deepEqual(submit(), ["1 TimeoutDueToLeaderFail", "2 TimeoutDueToLeaderFail"]);
});

test("after a leadership transfer, a half-closed caller's write is submitted again", () => {
  const { add, submit, nextTerm, transfer } = setUp();
  const [canceled, halfClosed] = [add(1), add(2)];
  submit();
  canceled.isWanted = false;
  halfClosed.origin!.requester.mayHaveLeft = true;
  transfer();
  nextTerm();
  assert.deepEqual(submit(), ["1 TimeoutDueToLeaderFail", "bound 2"]);
});

test("a leadership transfer does not resubmit the write of a client that may have timed out", () => {
  const { clock, add, submit, nextTerm, transfer } = setUp();
  const [old, , recent] = [add(1), add(2), add(3)];
  submit();
  old.origin!.requester.mayHaveLeft = recent.origin!.requester.mayHaveLeft = true;
  clock.advance(MAX_HTTP_RESUBMIT_AGE_MS + 3);
  transfer();
  nextTerm();
  assert.deepEqual(submit(), ["1 TimeoutDueToLeaderFail", "bound 2 3"]);
});

const ELECTIONS: [string, boolean, (fixture: ReturnType<typeof setUp>) => unknown][] = [
  ["an election that it missed", false, () => {}],
  ["an ordinary vote request", false, ({ receive }) => receive(MessageType.MsgVote, 2)],
  ["a heartbeat", false, ({ receive }) => receive(MessageType.MsgHeartbeat, 1)],
  ["a transfer to it", true, ({ receive }) => receive(MessageType.MsgTimeoutNow, 1)],
  [
    "a stale transfer to it",
    false,
    ({ node, receive }) => [node.term++, receive(MessageType.MsgTimeoutNow, 1), node.term--],
  ],
  ["two transfers", true, ({ node, transfer }) => [transfer(), node.term++, transfer()]],
  ["a transfer and a loss", false, ({ node, transfer }) => [transfer(), transfer(), node.term++]],
  ["a loss and a transfer", false, ({ transfer }) => transfer(3)],
];
for (const [name, isResubmitted, elect] of ELECTIONS) {
  test(`a follower ${isResubmitted ? "resubmits" : "fails"} an old HTTP write after ${name}`, () => {
    const fixture = setUp();
    const { clock, add, submit, nextTerm } = fixture;
    add(1);
    submit();
    clock.advance(1000);
    elect(fixture);
    nextTerm();
    assert.deepEqual(submit(), [isResubmitted ? "bound 1" : "1 TimeoutDueToLeaderFail"]);
  });
}

for (const [name, leadTransferee, expected] of [
  ["is in progress", 3n, "bound 1"],
  ["has timed out", 0n, "1 TimeoutDueToLeaderFail"],
] as const) {
  test(`a leader's own write is lost when its transfer ${name}`, () => {
    const { node, add, submit, nextTerm, transfer } = setUp();
    node.role = "leader";
    add(1);
    submit();
    node.leadTransferee = leadTransferee;
    transfer();
    Object.assign(node, { role: "follower", leadTransferee: 0n, term: 2 });
    transfer();
    nextTerm();
    assert.deepEqual(submit(), [expected]);
  });
}

test("a requeued HTTP write fails if it is held until it is too old", () => {
  const { clock, node, add, submit, nextTerm } = setUp();
  add(1);
  add(2);
  submit();
  node.canReachLead = false;
  nextTerm();
  assert.deepEqual(submit(), []);
  clock.advance(MAX_HTTP_RESUBMIT_AGE_MS + 2);
  node.canReachLead = true;
  assert.deepEqual(submit(), ["1 TimeoutDueToLeaderFail", "bound 2"]);
});

test("a proposal that is in flight cannot be submitted a second time", () => {
  const { proposals, add, submit } = setUp();
  add(1);
  submit();
  assert.throws(() => proposals.submitted(1, null, 1, false), /appended twice/);
});

test("a requeued write is not redirected or rejected, and keeps its timeout", () => {
  const { proposals, inbox, add, submit, nextTerm } = setUp();
  for (const id of [1, 2, 3]) add(id);
  submit();
  assert.notEqual(proposals.takeRejected(3n), null);
  nextTerm();
  add(4);
  inbox.redirect(() => true);
  assert.equal(proposals.takeRejected(2n), null);
  proposals.expire(2, (_, isQueued) => new RequestError(isQueued ? "NoLeader" : "Timeout"));
  assert.deepEqual(submit(), ["4 Redirected", "1 Timeout", "bound 2"]);
  assert.equal(proposals.takeRejected(2n), null);
});

for (const [condition, expected] of [
  ["mayHaveGo", ["1 TimeoutDueToLeaderFail", "unbound 2"]],
  ["isBehind", ["unbound 1 2"]],
  ["isDropping", ["1 TimeoutDueToLeaderFail", "2 TooManyRequests"]],
] as const) {
  test(`${condition} is checked when a requeued write is submitted`, () => {
    const { state, add, submit, nextTerm } = setUp();
    add(1);
    submit();
    nextTerm();
    add(2);
    state[condition] = true;
    assert.deepEqual(submit(), expected);
    nextTerm();
    assert.deepEqual(submit(), []);
  });
}

test("a snapshot prevents the resubmission of earlier writes only", () => {
  const { proposals, add, submit, nextTerm } = setUp();
  add(1);
  submit();
  add(2);
  proposals.forbidResubmission();
  assert.deepEqual(submit(), ["bound 2"]);
  nextTerm();
  assert.deepEqual(submit(), ["1 TimeoutDueToLeaderFail", "bound 2"]);
});

test("a client's unbound write fails early only if this member was its leader", () => {
  const { state, node, proposals, add, submit, nextTerm } = setUp();
  state.mayHaveGo = true;
  add(1);
  add(2, { isFromClient: false });
  submit();
  add(3, { isFromClient: false });
  proposals.markOrphaned();
  nextTerm();
  proposals.failOrphaned();
  add(4);
  assert.deepEqual(submit(), ["2 TimeoutDueToLeaderFail", "unbound 3 4"]);
  nextTerm();
  node.role = "leader";
  add(5);
  assert.deepEqual(submit(), ["unbound 5"]);
  nextTerm();
  assert.deepEqual(submit(), ["5 TimeoutDueToLeaderFail"]);
});

test("after a lost leader, an unbound write keeps waiting, and a bound one is resubmitted", () => {
  const { state, proposals, add, submit, nextTerm } = setUp();
  state.mayHaveGo = true;
  add(1);
  submit();
  state.mayHaveGo = false;
  add(2);
  submit();
  proposals.markOrphaned();
  nextTerm();
  proposals.failOrphaned();
  assert.deepEqual(submit(), ["bound 2"]);
});

test("writes beyond the limit on retained bytes are unbound, and finished ones free their share", () => {
  const { proposals, add, submit, nextTerm } = setUp();
  const half = { bytes: MAX_RETAINED_BYTES / 2 };
  for (const id of [1, 2, 3]) add(id, half);
  assert.deepEqual(submit(), ["bound 1 2", "unbound 3"]);
  nextTerm();
  assert.deepEqual(submit(), ["bound 1 2"]);
  proposals.expire(2, () => new RequestError("Timeout"));
  proposals.take(2n);
  for (const id of [4, 5, 6]) add(id, half);
  assert.deepEqual(submit(), ["1 Timeout", "bound 4 5", "unbound 6"]);
});

test("alternating kinds of proposal need a limited number of messages, or one batch on a leader", () => {
  const { node, inbox, add, submit } = setUp();
  for (let id = 1; id <= 100; id++) add(id, { isFromClient: id % 2 === 0 });
  assert.deepEqual([submit().length, inbox.isReady], [MAX_PROPOSAL_MESSAGES, true]);
  node.role = "leader";
  assert.deepEqual([submit().length, inbox.isEmpty], [1, true]);
});
