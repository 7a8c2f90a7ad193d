import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { Store } from "@kvorum/store";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import { ClusterVersions } from "./cluster-versions.ts";

type Request = Parameters<typeof etcdserverpb.encodeInternalRaftRequest>[0];

function running(releases: readonly string[]) {
  const members = releases.map((serverVersion, i) => ({
    id: BigInt(i + 1),
    name: `n${i + 1}`,
    life: { options: { settings: { serverVersion } } },
  })) as unknown as SimulatedMember[];
  const violations: string[] = [];
  const versions = new ClusterVersions({ members } as unknown as SimulatedCluster, (text) =>
    violations.push(text),
  );
  const store = Store.open({
    backend: new MemoryBackend(),
    crc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: 0,
  });
  versions.follow(members[0]!, store);
  const apply = (request: Request): void => {
    const index = store.appliedIndex + 1;
    const data = etcdserverpb.encodeInternalRaftRequest({ ID: BigInt(index), ...request });
    store.apply({ index, term: 1, type: raftpb.EntryType.EntryNormal, data }, { nowMs: 0 });
  };
  const set = (ver: string): void => apply({ clusterVersionSet: { ver } });
  return { violations, set, apply };
}

test("ClusterVersions detects a cluster version above a member's release", () => {
  const { violations, set } = running(["3.7.1", "3.6.5"]);
  set("3.6.0");
  assert.deepEqual(violations, []);
  set("3.7.0");
  assert.deepEqual(violations, ["the cluster version became 3.7.0 while n2 runs 3.6.5"]);
});

test("ClusterVersions allows the version to decrease only to a downgrade target", () => {
  const { violations, set, apply } = running(["3.7.1"]);
  set("3.7.0");
  apply({ downgradeInfoSet: { enabled: true, ver: "3.6.0" } });
  // The downgrade is canceled after the leader decides to lower the version, but before that entry
  // is applied.
  apply({ downgradeInfoSet: { enabled: false } });
  set("3.6.0");
  set("3.7.0");
  assert.deepEqual(violations, []);
  set("3.6.0");
  assert.equal(violations.length, 1);
  assert.match(violations[0]!, /went from 3.7.0 to 3.6.0 on n1, the last downgrade led to null/);
});
