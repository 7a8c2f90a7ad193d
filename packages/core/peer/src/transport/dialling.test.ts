/** Tests how a member dials its peers (retry interval, timeouts, rejections) and probes them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import {
  plainResponse,
  type Script,
  ScriptedPeer,
  startMember,
  turn,
} from "../testing/scripted-peer.ts";
import { TestMember } from "../testing/test-member.ts";

const A = 0xa1n;
const B = 0xb2n;
const MESSAGE_STREAM = "GET /raft/stream/message/a1";
const APPEND_STREAM = "GET /raft/stream/msgapp/a1";
const PROBE = "GET /raft/probing";

/** Returns a script that sends `response` to stream requests and a healthy response to probes. */
function streamsWith(response: string | null): Script {
  return ({ line }) => (line.includes("/stream/") ? response : plainResponse(200, '{"OK":true}'));
}

test("StreamDialer requests both streams with all headers", async (t) => {
  const a = await startMember(t, { id: A });
  const peer = await ScriptedPeer.listen(t, streamsWith(null), a);
  a.transport.addPeer(B, [peer.url]);
  await a.until("both streams are requested", () => peer.requests.length === 2);
  assert.deepEqual(peer.requests.map(({ line }) => line).sort(), [MESSAGE_STREAM, APPEND_STREAM]);
  for (const { headers } of peer.requests) {
    assert.deepEqual(Object.fromEntries(headers), {
      host: peer.url.slice("http://".length),
      "x-server-from": "a1",
      "x-server-version": "3.7.1",
      "x-min-cluster-version": "3.0.0",
      "x-etcd-cluster-id": "ba727bc531d249a5",
      "x-peerurls": a.url,
      "x-kvorum": "3",
      "x-kvorum-accept-commits": "1",
      "x-raft-to": "b2",
    });
  }
});

test("StreamDialer retries a rejected stream after 100 ms, and never sooner", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const peer = await ScriptedPeer.listen(
    t,
    streamsWith(plainResponse(404, "error sender not found")),
    a,
  );
  a.transport.addPeer(B, [peer.url]);
  for (let attempts = 1; attempts <= 4; attempts++) {
    await a.until("both streams are requested", () => peer.requests.length === 2 * attempts);
    await a.until("both know", () => time.waitingCount >= 4);
    for (let i = 0; i < 20; i++) await turn();
    time.advance(99);
    for (let i = 0; i < 20; i++) await turn();
    assert.equal(peer.count(MESSAGE_STREAM), attempts);
    time.advance(1);
  }
  assert.equal(a.logger.count("does not know this member"), 1, "does not log every attempt");
});

test("StreamDialer logs why a peer rejects a stream, and when the peer is too old", async (t) => {
  const cases: readonly (readonly [string, string])[] = [
    [plainResponse(412, "cluster ID mismatch"), "due to cluster ID mismatch"],
    [plainResponse(412, "incompatible version"), "due to server version incompatibility"],
    [plainResponse(412, "to field mismatch"), "to field mismatch"],
    [plainResponse(503, "not now"), "not now"],
    ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "server version unknown"],
    [
      "HTTP/1.1 200 OK\r\nX-Server-Version: 2.0.3\r\nTransfer-Encoding: chunked\r\n\r\n",
      "server version 2.0.3",
    ],
  ];
  for (const [response, reason] of cases) {
    const a = await startMember(t, { id: A });
    const peer = await ScriptedPeer.listen(t, streamsWith(response), a);
    a.transport.addPeer(B, [peer.url]);
    await a.until(reason, () =>
      a.logger.lines.some((line) => line.startsWith("warn") && line.includes(reason)),
    );
    assert.equal(a.logger.count("established"), 0);
    assert.equal(a.receiver.removals, 0);
    await a.transport.stop();
  }
});

test("StreamDialer times out after five seconds without a response", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const peer = await ScriptedPeer.listen(t, streamsWith(null), a);
  a.transport.addPeer(B, [peer.url]);
  await a.until("both streams are requested", () => peer.requests.length === 2);
  time.advance(3_900);
  await turn();
  assert.equal(peer.count(MESSAGE_STREAM), 1);
  time.advance(1_100);
  await turn();
  await turn();
  time.advance(0);
  await a.until("both streams are requested again", () => peer.count(MESSAGE_STREAM) === 2);
});

test("both streams fail over from an unresponsive URL to the next one", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const silent = await ScriptedPeer.listen(t, streamsWith(null), a);
  const next = await ScriptedPeer.listen(t, streamsWith(null), a);
  a.transport.addPeer(B, [silent.url, next.url]);
  await a.until("the first URL receives both requests", () => silent.requests.length === 2);
  time.advance(5_000);
  await turn();
  await turn();
  time.advance(0);
  await a.until("the next URL receives both requests", () => next.requests.length === 2);
  assert.equal(silent.count(MESSAGE_STREAM) + silent.count(APPEND_STREAM), 2);
});

test("heartbeats keep idle streams open, and a stream without them times out", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const b = await startMember(t, { id: B, clock: time, timers: time });
  TestMember.connect(a, b);
  for (const one of [a, b]) {
    await one.until("all streams are up", () => one.streams.in === 2 && one.streams.out === 2);
  }
  // A heartbeat is one byte on the append stream and a two-byte message on the message stream.
  for (let beats = 1; beats <= 10; beats++) {
    time.advance(5_000 / 3);
    for (const one of [a, b]) {
      await one.until("it hears heartbeats", () => one.observer.total("received 0") === 3 * beats);
    }
  }
  assert.equal(a.logger.count("lost TCP") + b.logger.count("lost TCP"), 0);
  assert.deepEqual(a.receiver.batches, []);

  const head = "HTTP/1.1 200 OK\r\nX-Server-Version: 3.4.23\r\nTransfer-Encoding: chunked\r\n\r\n";
  const silent = await ScriptedPeer.listen(t, streamsWith(head), a);
  a.transport.addPeer(0xc3n, [silent.url]);
  await a.until("its streams are up", () => a.streams.in === 4);
  time.advance(5_000);
  await a.until("silence is noticed", () => a.logger.count("i/o timeout") >= 2);
});

test("Prober probes over one connection every four seconds and reports round-trip times", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  let driftMs = 0;
  const peer = await ScriptedPeer.listen(
    t,
    ({ line }) => {
      if (line !== PROBE) return null;
      const now = new Date(time.wallMs() - driftMs).toISOString().replace("Z", "267536Z");
      return plainResponse(200, `{"OK":true,"Now":"${now}"}`);
    },
    a,
  );
  a.transport.addPeer(B, [peer.url]);
  const probe = async (): Promise<void> => {
    const count = peer.count(PROBE) + 1;
    time.advance(4_000);
    await a.until("the probe has arrived", () => peer.count(PROBE) === count);
    for (let i = 0; i < 20; i++) await turn();
  };
  await probe();
  time.advance(1_000);
  assert.equal(a.observer.total("round trips b2"), 2, "after five seconds, under each name");
  assert.equal(a.logger.count("prober"), 0);
  // This drift is far larger than the apparent drift that the fake round trips cause.
  driftMs = 30_000;
  for (let i = 0; i < 8; i++) await probe();
  assert.equal(a.observer.total("round trips b2"), 4, "then every thirty seconds");
  assert.equal(a.logger.count("prober found high clock drift"), 2);
  assert.ok(a.transport.clockOffsetMsOf(B) < -20_000, "the peer's clock is behind");
  const connections = new Set(
    peer.requests.filter(({ line }) => line === PROBE).map(({ connection }) => connection),
  );
  assert.equal(connections.size, 1, "the connection is reused between probes");
});

test("Prober does not report a slow response as clock drift", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const peer = await ScriptedPeer.listen(
    t,
    ({ line }) => {
      if (line !== PROBE) return null;
      time.advance(3_000);
      return plainResponse(200, `{"OK":true,"Now":"${new Date(time.wallMs()).toISOString()}"}`);
    },
    a,
  );
  a.transport.addPeer(B, [peer.url]);
  time.advance(4_000);
  await a.until("the probe has arrived", () => peer.count(PROBE) === 1);
  for (let i = 0; i < 20; i++) await turn();
  time.advance(3_000);
  assert.equal(a.observer.total("round trips b2"), 2);
  assert.equal(a.logger.count("prober"), 0);
});

test("Prober logs an unhealthy peer every five seconds", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const responses = [
    plainResponse(500, "no"),
    plainResponse(200, "[]"),
    plainResponse(200, '{"OK":false}'),
  ];
  let probes = 0;
  const peer = await ScriptedPeer.listen(
    t,
    ({ line }) => (line === PROBE ? responses[probes++ % 3]! : null),
    a,
  );
  a.transport.addPeer(B, [peer.url]);
  for (let seconds = 0; seconds < 15; seconds++) {
    time.advance(1_000);
    for (let i = 0; i < 20; i++) await turn();
  }
  assert.equal(a.logger.count("prober detected unhealthy status"), 6);
  assert.equal(a.observer.total("round trips b2"), 0);
});

test("Prober does not report a peer as unhealthy before the first probe times out", async (t) => {
  const time = new FakeTime({ isSoonReal: true });
  const a = await startMember(t, { id: A, clock: time, timers: time });
  const peer = await ScriptedPeer.listen(t, () => null, a);
  a.transport.addPeer(B, [peer.url]);
  time.advance(4_000);
  await a.until("the probe has arrived", () => peer.count(PROBE) === 1);
  time.advance(1_000);
  assert.equal(a.logger.count("prober"), 0);
  time.advance(4_000);
  for (let i = 0; i < 20; i++) await turn();
  time.advance(1_000);
  assert.equal(a.logger.count("prober detected unhealthy status"), 2);
});
