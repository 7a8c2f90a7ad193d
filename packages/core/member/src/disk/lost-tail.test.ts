import assert from "node:assert/strict";
import { test } from "node:test";
import { CorruptionError } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { bridgeLostTail } from "./lost-tail.ts";

type Options = Parameters<typeof bridgeLostTail>[1];

/** A store at index 12 of term 3, and a log whose last entry is `lastIndex`. */
function site(options: { voters: bigint[]; lastIndex: number; isForced?: boolean }) {
  const written: string[] = [];
  const opened = {
    memberId: 1n,
    initialPeers: options.lastIndex === 0 ? [{ id: 1n, context: new Uint8Array(0) }] : null,
    wal: {
      saveSnapshot: (
        { index, term }: { index: number; term: number },
        state: raftpb.HardState | null = null,
      ) => void written.push(`record ${index} ${term}, state ${state?.term} ${state?.commit}`),
      sync: () => void written.push("sync"),
    },
    snapshot: { index: 0, term: 0 },
    confState: null,
    hardState:
      options.lastIndex === 0
        ? null
        : { ...raftpb.createHardState(), term: 3, vote: 1n, commit: 9 },
    entries: Array.from({ length: options.lastIndex }, (_, i) => ({
      ...raftpb.createEntry(),
      Index: i + 1,
      Term: 2,
    })),
  };
  const store = {
    appliedIndex: 12,
    appliedTerm: 3,
    confState: { voters: options.voters, learners: [] },
    members: { list: [], removedIds: [], clusterVersion: null },
  } as unknown as Options["store"];
  const run = () =>
    bridgeLostTail(opened, {
      store,
      snapshotFiles: { save: ({ metadata }) => `${written.push(`file ${metadata!.index}`)}` },
      isForced: options.isForced ?? false,
      file: "snap",
      logger: { warn: () => {} },
    });
  return { opened, run, written };
}

test("a log that reaches the store's index is left unchanged", () => {
  const { opened, run, written } = site({ voters: [1n, 2n], lastIndex: 12 });
  assert.equal(run(), opened);
  assert.deepEqual(written, []);
});

test("a sole voter durably records a snapshot of the store and continues from it", () => {
  const { run, written } = site({ voters: [1n], lastIndex: 11 });
  const { snapshot, entries, hardState } = run();
  assert.deepEqual(snapshot, { index: 12, term: 3 });
  assert.deepEqual(entries, []);
  assert.equal(hardState?.commit, 12);
  assert.deepEqual(written, ["file 12", "record 12 3, state 3 12", "sync"]);
});

test("a member with other voters fails with recovery instructions, unless forced", () => {
  const { run } = site({ voters: [1n, 2n], lastIndex: 11 });
  assert.throws(run, (error) => {
    assert.ok(error instanceof CorruptionError);
    assert.match(error.message, /log ends at 11.*Remove this member.*--force-new-cluster/);
    return true;
  });
  assert.equal(site({ voters: [1n, 2n], lastIndex: 11, isForced: true }).run().snapshot.index, 12);
});

test("an empty log is rejected as the wrong log, and does not bootstrap a cluster if forced", () => {
  const { run, written } = site({ voters: [1n], lastIndex: 0 });
  assert.throws(run, /index 12, but its log is empty.*--wal-dir.*--force-new-cluster/);
  assert.deepEqual(written, []);
  const forced = site({ voters: [1n], lastIndex: 0, isForced: true }).run();
  assert.equal(forced.initialPeers, null);
  assert.deepEqual(forced.snapshot, { index: 12, term: 3 });
});
