import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { type PeerRelease, PeerRequestError } from "@kvorum/peer";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import {
  decodeSnapshotTree,
  EMPTY_KEYSPACE,
  EntryParser,
  encodeKeyspaceRequest,
  encodeSnapshotTree,
  RequestField,
  wrapRequest,
} from "@kvorum/store";
import { PeerGate } from "./peer-gate.ts";

const { MsgApp, MsgProp, MsgSnap } = raftpb.MessageType;
const KVORUM = { server: "3.7.1", isKvorum: true };
const GO_35 = { server: "3.5.21" };
const GO_36 = { server: "3.6.17" };
const PEER = { id: 2n, name: "b", peerUrls: ["http://b:1"], clientUrls: [], isLearner: false };

const PUT = wrapRequest(RequestField.PUT, new Uint8Array(0), { prefix: 1 }, 1);
const V2_PUT = encodeKeyspaceRequest(5n, { method: "PUT", path: "/1/k" });
const V2_VERSION = encodeKeyspaceRequest(6n, { method: "PUT", path: "/0/version", value: "3.0.0" });
const CHECKPOINT = wrapRequest(
  RequestField.LEASE_CHECKPOINT,
  etcdserverpb.encodeLeaseCheckpointRequest({ checkpoints: [{ ID: 9n, remainingTTL: 14 }] }),
  { prefix: 1 },
  2,
);

function message(type: raftpb.Message["type"], ...datas: Uint8Array[]): raftpb.Message {
  const entries = datas.map((Data, Index) => ({ ...raftpb.createEntry(), Data, Index }));
  return { ...raftpb.createMessage(), type, to: PEER.id, entries };
}

/** Returns "v2", the TTLs of a checkpoint, or the request's field number. */
function describe({ Data }: raftpb.Entry): unknown {
  const parser = new EntryParser();
  parser.parse(Data!);
  if (parser.isV2) return "v2";
  if (parser.field !== RequestField.LEASE_CHECKPOINT) return parser.field;
  return etcdserverpb
    .decodeLeaseCheckpointRequest(parser.body)
    .checkpoints.map((one) => one.remainingTTL);
}

function setUp(peer: { connected?: PeerRelease; queried?: PeerRelease }) {
  const sent: raftpb.Message[] = [];
  const events: string[] = [];
  const gate = new PeerGate({
    transport: {
      send: (messages) => void sent.push(...messages),
      sendSnapshot: (one) => void sent.push(one),
      snapshotFormatOf: () => null,
    },
    receiver: {
      reportUnreachable: () => void events.push("unreachable"),
      reportSnapshot: (_id, outcome) => void events.push(outcome),
    },
    releases: {
      isGo: () => false,
      connected: () => peer.connected ?? null,
      query: async () => peer.queried ?? Promise.reject(new PeerRequestError("down")),
    },
    members: { get: () => PEER },
    failed: assert.ifError,
  });
  const sendSnapshot = (body: { format?: string } = {}) => {
    const membership = { members: [PEER], removedIds: [], clusterVersion: null };
    const data = encodeSnapshotTree(membership, { ...EMPTY_KEYSPACE, index: 7 });
    gate.sendSnapshot(
      { ...message(MsgSnap), snapshot: { data, metadata: null } },
      {
        ...body,
        sizeBytes: 0,
        read: () => new Uint8Array(0),
        close: () => void events.push("closed"),
      },
    );
    return settled();
  };
  return {
    gate,
    sent,
    events,
    sendSnapshot,
    entries: () => sent.flatMap((one) => one.entries.map(describe)),
  };
}

test("appends and proposals are adapted to the connected release, and the log is not modified", () => {
  for (const type of [MsgApp, MsgProp]) {
    const original = message(type, PUT, V2_PUT, V2_VERSION, CHECKPOINT);
    for (const [connected, expected] of [
      [GO_36, [RequestField.PUT, [], RequestField.CLUSTER_VERSION_SET, [0]]],
      [GO_35, [RequestField.PUT, "v2", "v2", [0]]],
      [KVORUM, [RequestField.PUT, "v2", "v2", [14]]],
    ] as const) {
      const { gate, entries } = setUp({ connected });
      gate.send([original]);
      assert.deepEqual(entries(), expected);
    }
  }
});

test("without a stream, only the affected messages wait for a version request", async () => {
  for (const [peer, expected, expectedEvents] of [
    [{ queried: KVORUM }, ["v2", [14]], []],
    [{ queried: GO_36 }, [[], [0]], []],
    [{}, [], ["unreachable"]],
  ] as const) {
    const { gate, entries, events } = setUp(peer);
    gate.send([PUT, V2_PUT, CHECKPOINT].map((data) => message(MsgApp, data)));
    assert.deepEqual(entries(), [RequestField.PUT]);
    await settled();
    assert.deepEqual([entries().slice(1), events], [expected, expectedEvents]);
  }
});

test("a snapshot includes the v2 store only for a peer that has one", async () => {
  for (const [peer, index] of [
    [{ connected: GO_35 }, 7],
    [{ queried: GO_36 }, 0],
  ] as const) {
    const { sent, sendSnapshot } = setUp(peer);
    await sendSnapshot();
    const { members, keyspace } = decodeSnapshotTree(sent[0]!.snapshot!.data!);
    assert.deepEqual([members, keyspace.index], [[PEER], index]);
  }
});

test("a snapshot fails if the peer is unidentified or cannot read its format", async () => {
  for (const [peer, body] of [
    [{}, {}],
    [{ connected: GO_35 }, { format: "lmdb" }],
  ] as const) {
    const { sent, events, sendSnapshot } = setUp(peer);
    await sendSnapshot(body);
    assert.deepEqual([sent, events], [[], ["closed", "failure"]]);
  }
});

test("stop() closes a waiting snapshot once", async () => {
  const { gate, sent, events, sendSnapshot } = setUp({ queried: KVORUM });
  const sending = sendSnapshot();
  gate.stop();
  await sending;
  assert.deepEqual([sent, events], [[], ["closed"]]);
});
