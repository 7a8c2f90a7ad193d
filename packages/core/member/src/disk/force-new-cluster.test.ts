import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { decodeConfChangeContext } from "@kvorum/store";
import { type ForcedInput, forceNewCluster, writeForcedLog } from "./force-new-cluster.ts";

const OWN = 5n;
const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } =
  raftpb.ConfChangeType;

function normal(index: number, term = 3): raftpb.Entry {
  return { Type: raftpb.EntryType.EntryNormal, Term: term, Index: index, Data: null };
}

function change(index: number, type: raftpb.ConfChange["type"], nodeId: bigint): raftpb.Entry {
  const Data = raftpb.encodeConfChange({ id: 1n, type, nodeId, context: null });
  return { Type: raftpb.EntryType.EntryConfChange, Term: 3, Index: index, Data };
}

function input(options: Partial<ForcedInput>): ForcedInput {
  return {
    memberId: OWN,
    confState: { voters: [OWN], learners: [] },
    snapshotIndex: 10,
    hardState: { term: 4, vote: 9n, commit: 12 },
    entries: [normal(11), normal(12)],
    consistentIndex: 11,
    ...options,
  };
}

function changesOf(entries: readonly raftpb.Entry[]): string[] {
  return entries.map((entry) => {
    assert.equal(entry.Type, raftpb.EntryType.EntryConfChange);
    const { type, nodeId } = raftpb.decodeConfChange(entry.Data!);
    return `${entry.Index}@${entry.Term} ${type === ConfChangeAddNode ? "add" : "remove"} ${nodeId}`;
  });
}

test("forceNewCluster() changes nothing in a single-member cluster", () => {
  const forced = forceNewCluster(input({}));
  assert.deepEqual(forced.appended, []);
  assert.deepEqual(forced.removedIds, []);
  assert.equal(forced.uncommittedCount, 0);
  assert.deepEqual(forced.hardState, { term: 4, vote: 9n, commit: 12 });
});

test("forceNewCluster() removes all other voters and learners, in ascending ID order", () => {
  const forced = forceNewCluster(input({ confState: { voters: [9n, OWN, 2n], learners: [7n] } }));
  assert.deepEqual(changesOf(forced.appended), ["13@4 remove 2", "14@4 remove 7", "15@4 remove 9"]);
  assert.deepEqual(forced.removedIds, [2n, 7n, 9n]);
  assert.equal(forced.hardState.commit, 15);
  assert.deepEqual(
    forced.entries.map(({ Index }) => Index),
    [11, 12, 13, 14, 15],
  );
});

test("forceNewCluster() removes the members of unapplied changes, committed or not", () => {
  const forced = forceNewCluster(
    input({
      confState: { voters: [OWN, 2n], learners: [] },
      hardState: { term: 4, vote: 9n, commit: 14 },
      entries: [
        change(11, ConfChangeAddNode, 8n),
        change(12, ConfChangeRemoveNode, 2n),
        change(13, ConfChangeAddLearnerNode, 6n),
        change(14, ConfChangeUpdateNode, 77n),
        change(15, ConfChangeAddNode, 9n),
      ],
      consistentIndex: 10,
    }),
  );
  assert.deepEqual(changesOf(forced.appended), ["16@4 remove 6", "17@4 remove 8", "18@4 remove 9"]);
});

test("forceNewCluster() does not count a member whose addition the store has rejected", () => {
  const entries = [change(11, ConfChangeAddNode, 8n), normal(12)];
  assert.deepEqual(forceNewCluster(input({ entries })).removedIds, []);
});

test("forceNewCluster() commits the entries beyond the recorded commit index", () => {
  const entries = [normal(11), normal(12), normal(13), normal(14)];
  const forced = forceNewCluster(
    input({ entries, confState: { voters: [OWN, 2n], learners: [] } }),
  );
  assert.deepEqual(forced.entries.slice(0, 4), entries);
  assert.deepEqual(changesOf(forced.appended), ["15@4 remove 2"]);
  assert.deepEqual([forced.hardState.commit, forced.uncommittedCount], [15, 2]);
});

test("forceNewCluster() empties an uncommitted removal of the local member, and keeps later writes", () => {
  const write = { ...normal(14), Data: Uint8Array.of(1) };
  const entries = [normal(11), normal(12), change(13, ConfChangeRemoveNode, OWN), write];
  const forced = forceNewCluster(
    input({ entries, confState: { voters: [OWN, 2n], learners: [] } }),
  );
  assert.deepEqual(forced.appended.slice(0, 2), [normal(13), write]);
  assert.deepEqual(changesOf(forced.appended.slice(2)), ["15@4 remove 2"]);
  assert.deepEqual(forced.entries.slice(2), forced.appended);
});

test("forceNewCluster() completes a run that a crash interrupted after any entry", () => {
  const start = input({ confState: { voters: [OWN, 2n, 3n], learners: [] } });
  const whole = forceNewCluster(start);
  for (let count = start.entries.length; count <= whole.entries.length; count++) {
    const again = forceNewCluster({ ...start, entries: whole.entries.slice(0, count) });
    assert.deepEqual([again.entries, again.hardState], [whole.entries, whole.hardState]);
  }
});

test("forceNewCluster() first adds the local member if it is not in the configuration", () => {
  const forced = forceNewCluster(input({ confState: { voters: [2n], learners: [] } }));
  assert.deepEqual(changesOf(forced.appended), ["13@4 add 5", "14@4 remove 2"]);
  const { context } = raftpb.decodeConfChange(forced.appended[0]!.Data!);
  assert.equal(Buffer.from(context!).toString(), '{"id":5,"peerURLs":["http://localhost:2380"]}');
});

test("forceNewCluster() promotes the local member if it is a learner, so that it can lead", () => {
  const confState = { voters: [2n], learners: [OWN] };
  const forced = forceNewCluster(input({ confState }));
  assert.deepEqual(changesOf(forced.appended), ["13@4 add 5", "14@4 remove 2"]);
  const { context } = raftpb.decodeConfChange(forced.appended[0]!.Data!);
  assert.equal(decodeConfChangeContext(context!).isPromote, true);
});

test("forceNewCluster() starts from an empty membership if the log has no snapshot", () => {
  const forced = forceNewCluster(
    input({
      confState: null,
      snapshotIndex: 0,
      consistentIndex: 2,
      hardState: { term: 1, vote: 0n, commit: 2 },
      entries: [
        { ...change(1, ConfChangeAddNode, OWN), Term: 1 },
        { ...change(2, ConfChangeAddNode, 6n), Term: 1 },
      ],
    }),
  );
  assert.deepEqual(changesOf(forced.appended), ["3@1 remove 6"]);
});

test("writeForcedLog() syncs what it appends", () => {
  const forced = forceNewCluster(input({ confState: { voters: [OWN, 2n], learners: [] } }));
  const calls: string[] = [];
  writeForcedLog(
    {
      append: ({ entries, hardState }) => {
        calls.push(`append ${entries.length} commit ${hardState?.commit}`);
      },
      sync: () => calls.push("sync"),
    },
    forced,
  );
  assert.deepEqual(calls, ["append 1 commit 13", "sync"]);
});
