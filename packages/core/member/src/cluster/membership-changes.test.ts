import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError, raftpb } from "@kvorum/proto";
import type { ApplyOutcome, Member } from "@kvorum/store";
import { MAX_WAITING_CHANGES } from "../common/limits.ts";
import { RequestIds } from "../log/request-ids.ts";
import { MembershipChanges } from "./membership-changes.ts";

const { ConfChangeAddNode, ConfChangeRemoveNode } = raftpb.ConfChangeType;

function changes() {
  const proposed: raftpb.ConfChange[] = [];
  const wanted: (() => boolean)[] = [];
  const loop = {
    hasStopped: false,
    changesCount: 0,
    syncCommitIndex: (synced: () => void) => synced(),
    proposeConfChange: (change: raftpb.ConfChange, isWanted: () => boolean) => {
      proposed.push(change);
      wanted.push(isWanted);
    },
  };
  const absent = { id: 0n, without: [] as bigint[] };
  const readers: ((error: RequestError | null) => void)[] = [];
  const member: Member = {
    id: 1n,
    name: "a",
    peerUrls: ["http://a"],
    clientUrls: [],
    isLearner: false,
  };
  const members = { list: [member], isRemoved: () => false };
  const part = new MembershipChanges({
    localId: 1n,
    loop,
    isStrict: true,
    members,
    ids: new RequestIds(1n, 0),
    links: {
      isStalled: () => false,
      isActive: () => true,
      isActiveSince: (_id, sinceMs) => sinceMs === 5000,
    },
    clock: { monotonicMs: () => 10_000, wallMs: () => 0 },
    reads: { afterReadIndex: (reader) => void readers.push(reader) },
    absentVoter: {
      is: (id) => id === absent.id,
      excludeVoter: (id) => {
        absent.without.push(id);
        absent.id = 0n;
      },
    },
  });
  const outcomes: string[] = [];
  const settled = (error: RequestError | null): void => {
    outcomes.push(error?.code ?? "done");
  };
  const propose = (nodeId: bigint, type: number = ConfChangeAddNode): (() => void) =>
    part.propose({ type, nodeId, context: null }, settled);
  const applied = (requestId: bigint, error: RequestError | null = null): void =>
    part.applied({ requestId, error } as ApplyOutcome);
  return { part, loop, members, proposed, wanted, propose, applied, outcomes, absent, readers };
}

test("a proposer is notified once, only of its own change, unless it canceled", () => {
  const { proposed, propose, applied, outcomes } = changes();
  propose(2n);
  const abort = propose(3n);
  propose(4n);
  applied(99n);
  assert.deepEqual(outcomes, [], "another member's change");
  abort();
  applied(proposed[1]!.id);
  assert.deepEqual(outcomes, []);
  applied(proposed[2]!.id, new RequestError("TooManyLearners"));
  applied(proposed[0]!.id);
  applied(proposed[0]!.id);
  assert.deepEqual(outcomes, ["TooManyLearners", "done"]);
});

test("a queued change is revalidated against the result of the previous change", () => {
  const { loop, members, outcomes, propose, wanted } = changes();
  propose(2n);
  propose(3n);
  members.list.push({ ...members.list[0]!, id: 2n, name: "" });
  assert.equal(wanted[1]!(), true, "nothing was applied yet");
  loop.changesCount++;
  assert.equal(wanted[1]!(), false);
  assert.deepEqual(outcomes, ["NotEnoughStarted"]);
  assert.equal(wanted[1]!(), false);
  assert.equal(outcomes.length, 1);
});

test("changes are rejected after shutdown or over the limit, and failAll() fails all pending ones", () => {
  const { part, loop, proposed, propose, outcomes } = changes();
  for (let i = 0; i < MAX_WAITING_CHANGES; i++) propose(2n);
  assert.deepEqual(outcomes, []);
  propose(2n);
  assert.deepEqual(outcomes, ["TooManyRequests"]);
  assert.equal(proposed.length, MAX_WAITING_CHANGES);
  part.failAll(new RequestError("Stopped"));
  assert.equal(outcomes.length, MAX_WAITING_CHANGES + 1);
  loop.hasStopped = true;
  propose(2n);
  assert.equal(outcomes.at(-1), "Stopped");
  assert.equal(proposed.length, MAX_WAITING_CHANGES);
});

test("a voter that never started is removed without its vote, once this member leads alone", () => {
  const { absent, proposed, propose, readers, outcomes } = changes();
  absent.id = 2n;
  propose(2n);
  assert.deepEqual(
    [absent.without.length, proposed.length],
    [0, 1],
    "only a removal bypasses the absent voter",
  );
  propose(2n, ConfChangeRemoveNode);
  assert.deepEqual([absent.without, proposed.length], [[2n], 1]);
  readers[0]!(null);
  assert.equal(proposed.length, 2);

  assert.deepEqual(outcomes, []);
});

test("once raft proceeds without the voter, its removal is retried on every error except Stopped", () => {
  const { absent, applied, proposed, propose, readers, outcomes } = changes();
  absent.id = 2n;
  const abort = propose(2n, ConfChangeRemoveNode);
  for (const code of ["LeaderChanged", "Timeout"] as const) {
    readers.shift()!(new RequestError(code));
    assert.deepEqual([readers.length, proposed.length, outcomes], [1, 0, []], code);
  }
  abort();
  readers.shift()!(null);
  assert.deepEqual([readers.length, proposed.length], [0, 1]);
  assert.equal(proposed[0]!.nodeId, 2n);
  applied(proposed[0]!.id);
  assert.deepEqual(outcomes, [], "the caller has canceled");

  absent.id = 3n;
  propose(3n, ConfChangeRemoveNode);
  readers.shift()!(new RequestError("Stopped"));
  assert.deepEqual([readers.length, proposed.length, outcomes], [0, 1, ["Stopped"]]);
});

test("the removal of an absent voter is proposed again if another change was accepted first", () => {
  const { absent, applied, part, proposed, propose, readers, outcomes } = changes();
  absent.id = 2n;
  propose(3n);
  propose(2n, ConfChangeRemoveNode);
  readers.shift()!(null);
  const [other, removal] = proposed as [raftpb.ConfChange, raftpb.ConfChange];
  applied(other.id);
  readers.shift()!(null);
  assert.deepEqual(proposed, [other, removal, removal]);
  applied(removal.id);
  assert.deepEqual([outcomes, readers.length], [["done", "done"], 0]);
  part.failAll(new RequestError("Stopped"));
  assert.equal(outcomes.length, 2);
});

test("view() treats a member as healthy after it has been connected for five seconds", () => {
  const { part } = changes();
  assert.equal(part.view().isActive(2n), true);
  assert.equal(part.view().isConnected(2n), true);
  assert.deepEqual(part.list()[0]?.peerURLs, ["http://a"]);
});

test("an applied change waits for the sync, which a new leader does not fail", () => {
  const { part, loop, proposed, propose, applied, outcomes } = changes();
  const syncs: (() => void)[] = [];
  loop.syncCommitIndex = (synced) => void syncs.push(synced);
  propose(2n);
  propose(3n);
  part.markOrphaned([]);
  for (const { id } of proposed) applied(id);
  part.failOrphaned();
  assert.deepEqual(outcomes, []);
  syncs[0]!();
  part.failAll(new RequestError("Stopped"));
  assert.deepEqual(outcomes, ["done", "Stopped"]);
});
