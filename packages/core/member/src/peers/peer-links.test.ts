import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerTransport } from "@kvorum/peer";
import type { Member, Store } from "@kvorum/store";
import type { AppendStatistics } from "./append-statistics.ts";
import { PeerLinks } from "./peer-links.ts";

function links(ids: readonly bigint[], { learnerId = 0n, connectedId = 0n } = {}) {
  let list = ids.map(
    (id) => ({ id, isLearner: id === learnerId, peerUrls: [`http://${id}`] }) as unknown as Member,
  );
  const calls: string[] = [];
  const members = {
    get list() {
      return list;
    },
    get: (id: bigint) => list.find((member) => member.id === id),
  };
  const part = new PeerLinks({
    notices: { sift: (messages) => [...messages], forget: () => {} },
    gate: { send: () => {} },
    localId: 1n,
    loop: { syncAgeMs: 0 },
    store: { members } as unknown as Store,
    transport: {
      activeSinceMs: (id: bigint) => (id === connectedId ? 0 : null),
      addPeer: (id: bigint) => void calls.push(`add ${id}`),
      removePeer: (id: bigint) => void calls.push(`disconnect ${id}`),
    } as unknown as PeerTransport,
    outgoing: { add: () => {}, removed: (id) => void calls.push(`no snapshot for ${id}`) },
    appends: {
      forget: (id: bigint) => void calls.push(`no statistics of ${id}`),
    } as unknown as AppendStatistics,
  });
  part.connect(list);
  const remove = (gone: bigint): void => {
    list = list.filter(({ id }) => id !== gone);
  };
  return { part, remove, took: () => calls.splice(0) };
}

test("no state is kept for a member removed by a conf change or a snapshot", () => {
  const { part, remove, took } = links([1n, 2n, 3n]);
  assert.deepEqual(took(), ["add 2", "add 3"]);
  remove(2n);
  part.changed(2n);
  assert.deepEqual(took(), ["disconnect 2", "no statistics of 2", "no snapshot for 2"]);
  remove(3n);
  part.replaced();
  assert.deepEqual(took(), ["disconnect 3", "no statistics of 3", "no snapshot for 3"]);
});

test("neither the local member nor a learner counts as an active voter", () => {
  const hasActiveVoter = (connectedId: bigint) =>
    links([1n, 2n, 3n], { learnerId: 3n, connectedId }).part.hasActiveVoter;
  assert.deepEqual([0n, 2n, 3n].map(hasActiveVoter), [false, true, false]);
});
