/** Tests sending messages by POST: connection reuse and loss, rejections, and limits. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import {
  NO_CONTENT,
  plainResponse,
  ScriptedPeer,
  startMember,
  turn,
} from "../testing/scripted-peer.ts";
import { raftMessage, TestMember } from "../testing/test-member.ts";

const A = 0xa1n;
const B = 0xb2n;
const POST = "POST /raft";

function vote(term: number): raftpb.Message {
  return raftMessage({ type: raftpb.MessageType.MsgVote, from: A, to: B, term });
}

test("Pipeline sends one message per POST, with all headers, over keep-alive connections", async (t) => {
  const a = await startMember(t, { id: A });
  const peer = await ScriptedPeer.listen(t, () => NO_CONTENT, a);
  a.transport.addRemote(B, [peer.url]);
  for (let term = 1; term <= 3; term++) {
    a.transport.send([vote(term)]);
    await a.until(
      "it was posted",
      () => a.observer.total("sent b2") === term * (peer.requests[0]?.body.length ?? -1),
    );
  }
  assert.equal(peer.connectionsCount, 1);
  const { headers, body, line } = peer.requests[2]!;
  assert.equal(line, POST);
  assert.deepEqual(raftpb.decodeMessage(new Uint8Array(body)), vote(3));
  assert.deepEqual(Object.fromEntries(headers), {
    host: peer.url.slice("http://".length),
    "x-server-from": "a1",
    "x-server-version": "3.7.1",
    "x-min-cluster-version": "3.0.0",
    "x-etcd-cluster-id": "ba727bc531d249a5",
    "x-peerurls": a.url,
    connection: "keep-alive",
    "content-type": "application/protobuf",
    "content-length": String(body.length),
  });
});

test("Pipeline keeps four POSTs in flight and queues further messages", async (t) => {
  const a = await startMember(t, { id: A });
  const open: (() => void)[] = [];
  const peer = await ScriptedPeer.listen(
    t,
    ({ socket }) => {
      open.push(() => socket.write(NO_CONTENT));
      return null;
    },
    a,
  );
  a.transport.addRemote(B, [peer.url]);
  const messages = Array.from({ length: 4 + 64 + 3 }, (_, i) => vote(i));
  a.transport.send(messages);
  await a.until("four are under way", () => peer.requests.length === 4);
  await turn();
  assert.equal(peer.requests.length, 4);
  assert.deepEqual(a.receiver.unreachable, [B]);
  assert.equal(a.observer.total("send failures b2"), 3);
  for (let responded = 0; responded < 4 + 64; responded++) {
    await a.until("the next is there", () => open.length > responded);
    open[responded]!();
  }
  await a.until("all have come", () => peer.requests.length === 4 + 64);
  assert.ok(peer.connectionsCount <= 4);
});

test("a burst is limited by the POST queue only until the peer has dialled", async (t) => {
  const a = await startMember(t, { id: A });
  const b = await startMember(t, { id: B });
  const burst = Array.from({ length: 4 + 64 + 32 }, (_, i) => vote(i));
  a.transport.addPeer(B, [b.url]);
  a.transport.send(burst);
  await a.until("raft is told", () => a.receiver.unreachable.length > 0);
  assert.equal(a.observer.total("send failures b2"), 32);
  await b.until("the others have come", () => b.receiver.messages.length === 4 + 64);

  TestMember.connect(b, a);
  await a.until("the peer has dialled", () => a.streams.out === 2);
  a.transport.send(burst);
  await b.until("all have come", () => b.receiver.messages.length === 4 + 64 + burst.length);
  assert.equal(a.observer.total("send failures b2"), 32);
  assert.deepEqual(a.receiver.unreachable, [B]);
});

test("Pipeline retries a POST once if a keep-alive connection turns out to be closed", async (t) => {
  const a = await startMember(t, { id: A });
  const peer = await ScriptedPeer.listen(
    t,
    ({ socket, connection }) => {
      // The first connection serves one request and is reset on the second request. This simulates
      // an idle timeout.
      if (connection > 1 || peer.requests.length === 1) return NO_CONTENT;
      socket.resetAndDestroy();
      return null;
    },
    a,
  );
  a.transport.addRemote(B, [peer.url]);
  a.transport.send([vote(1)]);
  await a.until("the first was posted", () => a.observer.total("sent b2") > 0);
  const once = a.observer.total("sent b2");
  a.transport.send([vote(2)]);
  await a.until("the second was posted", () => a.observer.total("sent b2") === 2 * once);
  assert.deepEqual(
    peer.requests.map(({ body }) => raftpb.decodeMessage(new Uint8Array(body)).term),
    [1, 2, 2],
  );
  assert.deepEqual(a.receiver.unreachable, []);
});

test("Pipeline never retries a proposal, because it may have been accepted", async (t) => {
  const a = await startMember(t, { id: A });
  const peer = await ScriptedPeer.listen(
    t,
    ({ socket }) => {
      if (peer.requests.length === 1) return NO_CONTENT;
      socket.resetAndDestroy();
      return null;
    },
    a,
  );
  a.transport.addRemote(B, [peer.url]);
  a.transport.send([vote(1)]);
  await a.until("the first was posted", () => a.observer.total("sent b2") > 0);
  a.transport.send([raftMessage({ type: raftpb.MessageType.MsgProp, from: A, to: B, term: 2 })]);
  await a.until("raft is told", () => a.receiver.unreachable.length === 1);
  assert.equal(peer.requests.length, 2);
});

test("Pipeline reports rejected and timed-out POSTs, and continues", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const responses: (string | null)[] = [
    plainResponse(412, "cluster ID mismatch"),
    plainResponse(412, "incompatible version"),
    plainResponse(500, "error processing raft message"),
    "garbage\r\n\r\n",
    "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n",
    null,
    NO_CONTENT,
  ];
  const peer = await ScriptedPeer.listen(t, () => responses[peer.requests.length - 1]!, a);
  a.transport.addRemote(B, [peer.url]);
  for (let failures = 1; failures <= 6; failures++) {
    a.transport.send([vote(failures)]);
    await a.until("it was posted", () => peer.requests.length === failures);
    if (failures === 6) {
      time.advance(29_999);
      await turn();
      assert.equal(a.observer.total("send failures b2"), 5);
      time.advance(1);
    }
    await a.until("raft is told", () => a.receiver.unreachable.length === failures);
    assert.equal(a.observer.total("send failures b2"), failures);
  }
  a.transport.send([vote(7)]);
  await a.until("the last was taken", () => a.observer.total("sent b2") > 0);
  assert.equal(a.logger.count("due to cluster ID mismatch"), 1);
  assert.equal(a.logger.count("due to server version incompatibility"), 1);
  assert.equal(a.receiver.removals, 0);
});

test("Pipeline reports a removal after a member's 403, but not after a proxy's", async (t) => {
  const a = await startMember(t, { id: A });
  let body = "RBAC: access denied";
  const peer = await ScriptedPeer.listen(t, () => plainResponse(403, body), a);
  a.transport.addRemote(B, [peer.url]);
  a.transport.send([vote(1)]);
  await a.until("the POST has failed", () => a.receiver.unreachable.length === 1);
  assert.equal(a.receiver.removals, 0);
  body = '{"message":"cannot process message from removed member"}';
  a.transport.send([vote(2)]);
  await a.until("it knows", () => a.receiver.removals === 1);
});

test("a peer is active after a successful POST and inactive after a failed one", async (t) => {
  const a = await startMember(t, { id: A });
  let status = 204;
  const peer = await ScriptedPeer.listen(
    t,
    ({ line }) => {
      if (line !== POST) return plainResponse(404, "error sender not found");
      return status === 204 ? NO_CONTENT : plainResponse(status, "no");
    },
    a,
  );
  a.transport.addPeer(B, [peer.url]);
  a.transport.send([vote(1)]);
  await a.until("it was active", () => a.observer.events.includes("active b2 true"));
  // The streams are still rejected, which is treated as a dial failure.
  await a.until("it is not", () => a.transport.activeSinceMs(B) === null);
  status = 500;
  a.transport.send([vote(2)]);
  await a.until("raft is told", () => a.receiver.unreachable.includes(B));
});
