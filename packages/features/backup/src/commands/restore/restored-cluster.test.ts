import assert from "node:assert/strict";
import { test } from "node:test";
import { isSameCluster } from "@kvorum/archive";
import { digestOfModel } from "../../testing/simulation/model-state.ts";
import { bindToState } from "./restored-cluster.ts";

const members = [1n, 2n].map((id) => ({
  id,
  name: `m${id}`,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
}));
const cluster = { clusterId: 0xcdf818194e3a8c32n, memberId: 1n, members };
const state = {
  index: 9,
  bumpRevision: 0,
  digest: digestOfModel({ index: 9, revision: 4, hash: 7 }),
};

test("members with the same state get the same cluster, which succeeds the old one", () => {
  const [a, b] = [bindToState(cluster, state), bindToState({ ...cluster, memberId: 2n }, state)];
  assert.deepEqual([a.clusterId, a.members], [b.clusterId, b.members]);
  assert.equal(a.members.find(({ id }) => id === a.memberId)!.name, "m1");
  assert.ok(isSameCluster(a.clusterId.toString(16), cluster.clusterId.toString(16)));
  assert.ok(!isSameCluster(a.clusterId.toString(16), "cdf818184e3a8c32"));
});

test("any difference in the state changes the cluster ID and the member IDs", () => {
  const variants = [
    state,
    { ...state, index: 10 },
    { ...state, bumpRevision: 1 },
    ...Object.keys(state.digest).map((name) => ({
      ...state,
      digest: { ...state.digest, [name]: 99 },
    })),
  ].map((variant) => bindToState(cluster, variant));
  assert.equal(new Set(variants.map(({ clusterId }) => clusterId)).size, variants.length);
  assert.equal(new Set(variants.map(({ memberId }) => memberId)).size, variants.length);
});
