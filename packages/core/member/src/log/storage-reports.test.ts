import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MemoryStorage, MessageType, RawNode } from "@kvorum/raft";
import { StorageReports } from "./storage-reports.ts";

/** Creates a follower of member 2 with an in-memory log, and records its log lines. */
function startFollower(): { node: RawNode; storage: MemoryStorage; lines: string[] } {
  const storage = new MemoryStorage();
  const lines: string[] = [];
  const log = (line: string) => lines.push(line);
  const node = new RawNode({
    id: 1n,
    storage,
    draw: () => 0,
    electionTicks: 10,
    heartbeatTicks: 1,
    asyncStorageWrites: true,
    logger: { debug: log, info: log, warn: log, error: log },
  });
  return { node, storage, lines };
}

function append(at: { index: number; commit: number; isNew: boolean }): raftpb.Message {
  const index = at.isNew ? at.index - 1 : at.index;
  const entry = { ...raftpb.createEntry(), Term: 1, Index: at.index };
  return {
    ...raftpb.createMessage(),
    type: MessageType.MsgApp,
    to: 1n,
    from: 2n,
    term: 1,
    index,
    logTerm: index === 0 ? 0 : 1,
    commit: at.commit,
    entries: at.isNew ? [entry] : [],
  };
}

test("shouldDeliver() reports an entry to raft only once when two appends depend on it", () => {
  const { node, storage, lines } = startFollower();
  const reports = new StorageReports();
  const waiting: raftpb.Message[] = [];
  const takeAppend = (): void => {
    const { storageAppend } = node.ready();
    assert.ok(storageAppend);
    storage.append(storageAppend.entries);
    waiting.push(...storageAppend.responses.filter(({ to }) => to === 1n));
  };
  node.step(append({ index: 1, commit: 0, isNew: true }));
  takeAppend();
  // The entry is not yet durable when the leader reports it as committed.
  node.step(append({ index: 1, commit: 1, isNew: false }));
  takeAppend();
  assert.equal(waiting.length, 2);

  for (const response of waiting) if (reports.shouldDeliver(response)) node.step(response);

  assert.ok(!lines.some((line) => line.includes("missing from unstable log")));
  assert.deepEqual(
    node.ready().storageApply?.entries.map(({ Index }) => Index),
    [1],
  );
});

test("shouldDeliver() reports the same entry again in a new term", () => {
  const reports = new StorageReports();
  const report = (term: number): raftpb.Message => ({
    ...raftpb.createMessage(),
    type: MessageType.MsgStorageAppendResp,
    term,
    index: 7,
    logTerm: 1,
  });
  assert.deepEqual(
    [1, 1, 2, 2].map((term) => reports.shouldDeliver(report(term))),
    [true, false, true, false],
  );
});
