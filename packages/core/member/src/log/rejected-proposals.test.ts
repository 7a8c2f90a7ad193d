import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { encodeKeyspaceRequest, RequestField, wrapRequest } from "@kvorum/store";
import { rejectedIds, rejectionOf } from "./rejected-proposals.ts";
import { RequestIds, requestIdOf } from "./request-ids.ts";

const leader = { id: 1n, term: 7 };

function proposal(...entries: Partial<raftpb.Entry>[]): raftpb.Message {
  const whole = entries.map((entry) => ({ ...raftpb.createEntry(), ...entry }));
  return { ...raftpb.createMessage(), type: MessageType.MsgProp, from: 2n, entries: whole };
}

test("a rejection lists only the request IDs that the follower is waiting for", () => {
  const ids = new RequestIds(0xabcdn, 1000);
  const [first, second] = [ids.nextLow(), ids.nextLow()];
  const put = (low: number): Partial<raftpb.Entry> => ({
    Data: wrapRequest(RequestField.PUT, Uint8Array.of(10, 1, 65), ids, low, null),
  });
  const Type = raftpb.EntryType.EntryConfChange;
  const rejection = rejectionOf(
    proposal(
      put(first),
      { Type, Data: Uint8Array.of(8, 1) },
      { Data: Uint8Array.of(1) },
      put(second),
    ),
    leader,
  )!;
  const { type, to, from, term, reject } = rejection;
  assert.deepEqual([type, to, from, term, reject], [MessageType.MsgAppResp, 2n, 1n, 7, true]);
  const received = raftpb.decodeMessage(raftpb.encodeMessage(rejection));
  assert.deepEqual(
    rejectedIds(received).map((id) => Number(id & 0xffff_ffff_ffffn)),
    [first, second],
  );
  assert.equal(rejectionOf(proposal({ Type, Data: Uint8Array.of(8, 1) }), leader), null);
  const id = requestIdOf({ prefix: ids.prefix, low: first });
  const Data = encodeKeyspaceRequest(id, { method: "PUT", path: "/1/a" });
  assert.deepEqual(
    rejectedIds(rejectionOf(proposal({ Data }), leader)!),
    [id],
    "v2 requests are listed too",
  );
});

test("append responses are not mistaken for proposal rejections", () => {
  const response = { ...raftpb.createMessage(), type: MessageType.MsgAppResp };
  for (const message of [
    response,
    { ...response, reject: true },
    { ...response, reject: true, context: new Uint8Array(0) },
    { ...response, context: new Uint8Array(8) },
    { ...response, type: MessageType.MsgHeartbeatResp, reject: true, context: new Uint8Array(8) },
  ]) {
    assert.deepEqual(rejectedIds(message), []);
  }
});
