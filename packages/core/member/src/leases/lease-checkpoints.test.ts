import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { PeerRequestError, type PeerVersions } from "@kvorum/peer";
import { etcdserverpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { EntryParser, Lessor, Members } from "@kvorum/store";
import { GoMembers } from "./go-members.ts";
import { LeaseCheckpoints } from "./lease-checkpoints.ts";

const kvorum: PeerVersions = { server: "3.7.1", cluster: null, storage: null, isKvorum: true };
const go: PeerVersions = { server: "3.4.23", cluster: null, storage: null };

/** Sets up a leader with one peer, a log that applies entries immediately, and a 30 s lease. */
function start(options: { other: PeerVersions | null }) {
  const time = new FakeTime();
  const backend = new MemoryBackend();
  const members = new Members({ backend, maxLearners: 1 });
  members.replace({
    members: [1n, 2n].map((id) => ({
      id,
      name: "",
      clientUrls: [],
      isLearner: false,
      peerUrls: [`http://${id}:1`],
    })),
    removedIds: [],
    clusterVersion: null,
  });
  const lessor = new Lessor({ backend, minTtlSeconds: 2 });
  lessor.promote({ nowMs: time.monotonicMs(), extendMs: 0 });
  lessor.grant({ id: 9n, ttlSeconds: 30, nowMs: time.monotonicMs() });
  const written: number[] = [];
  const apply = (request: Uint8Array): void => {
    const { checkpoints } = etcdserverpb.decodeLeaseCheckpointRequest(request);
    written.push(...checkpoints.map(({ remainingTTL }) => remainingTTL));
    lessor.checkpoint(checkpoints, { isPersistent: true, nowMs: time.monotonicMs() });
  };
  const state = { other: options.other };
  const checkpoints = new LeaseCheckpoints({
    store: { lessor },
    leadership: { isLeader: true },
    proposer: {
      propose: (_field, request, { settled }) => {
        apply(request);
        settled({ error: null } as Parameters<typeof settled>[0]);
      },
      proposeAsLeader: (encode) => {
        const parser = new EntryParser();
        parser.parse(encode({ prefix: 1, low: 2 }));
        apply(parser.body);
        return true;
      },
    },
    goMembers: new GoMembers({
      id: 1n,
      members,
      clock: time,
      requests: {
        versions: async () => {
          if (state.other === null) throw new PeerRequestError("it is down");
          return state.other;
        },
      },
    }),
    clock: time,
  });
  /** Calls `writeDue()` as the member's timer does. Peer responses arrive between the two calls. */
  const writeDue = async (): Promise<void> => {
    checkpoints.writeDue();
    await new Promise((resolve) => setImmediate(resolve));
    checkpoints.writeDue();
  };
  return { time, state, checkpoints, written, writeDue };
}

test("remaining TTLs are checkpointed if the peer runs Kvorum or is down", async () => {
  for (const other of [kvorum, null]) {
    const { time, checkpoints, written, writeDue } = start({ other });
    time.advance(16_000);
    await writeDue();
    assert.deepEqual(written, [14]);
    time.advance(4000);
    await checkpoints.writeLast();
    assert.deepEqual(written, [14, 10]);
  }
});

test("no checkpoint is written if a peer runs Go etcd, which would never clear it", async () => {
  const { time, checkpoints, written, writeDue } = start({ other: go });
  time.advance(16_000);
  await writeDue();
  await checkpoints.writeLast();
  assert.deepEqual(written, []);
});

test("checkpoints are cleared when a Go member replaces a peer", async () => {
  const { time, state, written, writeDue } = start({ other: kvorum });
  time.advance(16_000);
  await writeDue();
  state.other = go;
  time.advance(6000);
  await writeDue();
  assert.deepEqual(written, [14, 0]);
  await writeDue();
  assert.deepEqual(written, [14, 0]);
});
