import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { AppendStatistics } from "./append-statistics.ts";

test("AppendStatistics times only appends that get a response", () => {
  const time = new FakeTime();
  const statistics = new AppendStatistics(time);
  const append = { ...raftpb.createMessage(), type: MessageType.MsgApp, to: 2n };
  const response = { ...raftpb.createMessage(), type: MessageType.MsgAppResp, from: 2n };
  for (let put = 0; put < 3; put++) {
    statistics.countSent([append]);
    time.advance(1);
    statistics.countReceived([response]);
    // Send an append that carries only the commit index, then stay idle.
    statistics.countSent([{ ...append, reject: true }]);
    time.advance(10_000);
  }
  const follower = statistics.follower(2n);
  assert.equal(follower?.maximumMs, 1);
  assert.equal(follower?.successes, 3);
});
