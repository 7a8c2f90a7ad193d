import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { addSyncResponse } from "./sync-responses.ts";

const OLDER = {
  ...raftpb.createMessage(),
  type: MessageType.MsgAppResp,
  to: 2n,
  term: 3,
  index: 5,
};

test("only an acknowledgement that covers a waiting one replaces it", () => {
  for (const [change, replaces] of [
    [{}, true],
    [{ index: 6 }, true],
    [{ index: 4 }, false],
    [{ term: 4 }, false],
    [{ to: 3n }, false],
    [{ reject: true }, false],
    [{ type: MessageType.MsgStorageAppendResp }, false],
  ] as const) {
    const responses = [OLDER];
    const newer = { ...OLDER, ...change };
    addSyncResponse(responses, newer);
    assert.deepEqual(responses, replaces ? [newer] : [OLDER, newer]);
  }
});
