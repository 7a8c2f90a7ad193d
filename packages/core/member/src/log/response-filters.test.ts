/** The responses that must reach raft although they resemble an earlier one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { StorageReports } from "./storage-reports.ts";
import { addSyncResponse } from "./sync-responses.ts";

const { MsgAppResp, MsgStorageAppendResp, MsgVoteResp } = MessageType;
const REPORT = {
  ...raftpb.createMessage(),
  type: MsgStorageAppendResp,
  term: 3,
  index: 5,
  logTerm: 2,
};
const snapshot = raftpb.createSnapshot();

test("addSyncResponse() keeps votes, snapshot reports and rejections of another index", () => {
  for (const [fields, change, replaces] of [
    [{}, { index: 6 }, true],
    [{ snapshot }, { index: 6, snapshot: null }, false],
    [{ type: MsgVoteResp }, {}, false],
    [{ type: MsgAppResp, reject: true }, {}, true],
    [{ type: MsgAppResp, reject: true }, { index: 6 }, false],
  ] as const) {
    const older = { ...REPORT, ...fields };
    const newer = { ...older, ...change };
    const responses = [older];
    addSyncResponse(responses, newer);
    assert.deepEqual(responses, replaces ? [newer] : [older, newer]);
  }
});

test("StorageReports drops only an exact repetition of a report of entries", () => {
  for (const change of [
    { term: 4 },
    { index: 6 },
    { logTerm: 3 },
    { snapshot },
    { type: MsgAppResp },
  ]) {
    const reports = new StorageReports();
    const delivered = [REPORT, REPORT, { ...REPORT, ...change }].map((response) =>
      reports.shouldDeliver(response),
    );
    assert.deepEqual(delivered, [true, false, true], JSON.stringify(change));
  }
});
