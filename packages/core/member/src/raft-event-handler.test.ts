import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import type { ApplyOutcome } from "@kvorum/store";
import type { MemberMetrics } from "./common/member-metrics.ts";
import type { MemberParts } from "./parts.ts";
import { RaftEventHandler } from "./raft-event-handler.ts";
import { recordLog } from "./testing/fakes.ts";

test("a leader promotes its lessor once per term, even if more empty entries follow", () => {
  const loop = { term: 3, requeueLost: () => {} };
  const leadership = { isLeader: true };
  let startsCount = 0;
  const parts = {
    loop,
    leadership,
    clock: new FakeTime(),
    settings: { electionTimeoutMs: 1000 },
    store: {
      lessor: {
        promoteInSteps: () => {
          startsCount++;
          return [].values();
        },
      },
    },
    duties: { leading: () => {} },
    failure: { report: assert.fail },
    appliedLog: { applied: () => {} },
    leaseCheckpoints: { mayBeStale: false, following: () => {} },
    failover: { isRecent: false },
    membership: { failOrphaned: () => {} },
    waiters: { failOrphaned: () => 0 },
    background: { snapshots: { applied: () => {} } },
  };
  const reactions = new RaftEventHandler(
    parts as unknown as MemberParts,
    { proposalsFailed: { add: () => {} } } as unknown as MemberMetrics,
  );
  const outcome = {
    requestField: 0,
    raiseNoSpace: false,
    compaction: null,
    confChange: null,
    fault: null,
  };
  const apply = (Term: number): void =>
    reactions.applied(outcome as ApplyOutcome, { ...raftpb.createEntry(), Term, Data: null });
  apply(2);
  assert.equal(startsCount, 0, "an entry from an earlier term does not promote the lessor");
  apply(3);
  // Raft replaces a rejected conf change with an empty entry.
  apply(3);
  assert.equal(startsCount, 1);
  loop.term = 5;
  apply(5);
  assert.equal(startsCount, 2);
});

function loggingReactions(changes = {}): { reactions: RaftEventHandler; lines: readonly string[] } {
  const { log, lines } = recordLog();
  const ignore = (): void => {};
  const parts = {
    id: 0xan,
    logger: log,
    node: { term: 2 },
    leadership: { isLeader: false, leaderChanged: ignore, walSynced: ignore },
    loop: { holdClientWrites: ignore, retryProposals: ignore },
    leaseCheckpoints: { mayBeStale: false, following: () => {} },
    failover: { isRecent: false },
    transfer: { leaderChanged: ignore },
    leases: { leaderChanged: ignore },
    duties: { publication: { check: ignore } },
    background: { snapshots: { afterSync: ignore } },
    ...changes,
  };
  const metrics = { walWriteDuration: { observe: ignore }, walFsyncDuration: { observe: ignore } };
  const reactions = new RaftEventHandler(
    parts as unknown as MemberParts,
    metrics as unknown as MemberMetrics,
  );
  return { reactions, lines };
}

test("leader changes are logged with etcd's messages", () => {
  const { reactions, lines } = loggingReactions();
  for (const leaderId of [0xbn, 0xcn, 0n]) reactions.leaderChanged(leaderId);
  assert.deepEqual(lines, [
    "info: raft.node: a elected leader b at term 2",
    "info: raft.node: a changed leader from b to c at term 2",
    "info: raft.node: a lost leader c at term 2",
  ]);
});

test("only a learner assumes a transfer, and only if its leader was not lost", () => {
  for (const [isLearner, isRecent, expected] of [
    [true, false, [1]],
    [true, true, []],
    [false, false, []],
  ] as const) {
    const terms: number[] = [];
    const { reactions } = loggingReactions({
      node: { term: 2, isLearner },
      failover: { isRecent },
      waiters: { markTransferred: (term: number) => terms.push(term) },
    });
    reactions.leaderChanged(0xbn);
    assert.deepEqual(terms, expected);
  }
});

test("a WAL sync that takes more than a second is logged", () => {
  const { reactions, lines } = loggingReactions();
  for (const durationMs of [1000, 1001]) reactions.walSynced(durationMs, false, 0);
  assert.deepEqual(lines, ["warn: slow fdatasync"]);
});
