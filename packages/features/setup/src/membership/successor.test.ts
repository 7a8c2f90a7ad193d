import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { Workspace } from "../testing/workspace.ts";
import { keysOfMember, listenAddressOf } from "./successor.ts";

test("a predecessor's listening address and keys are read from the directory", async () => {
  using space = new Workspace();
  await space.init("a=192.0.2.1", "b=192.0.2.2", "--listen", "a=10.0.0.1");
  await space.cert("issue", "a", "--new-key");
  const cluster = new ClusterDirectory(space.out);
  const addresses = cluster.inventory.members.map((one) => listenAddressOf(cluster, one));
  assert.deepEqual(addresses, ["10.0.0.1", null]);
  assert.equal(keysOfMember(cluster, "a").length, 4);
  rmSync(space.path("b"), { recursive: true });
  assert.equal(keysOfMember(cluster, "b").length, 2);
});

test("bad arguments are rejected before a connection is made", async () => {
  using space = new Workspace();
  await space.init("a=192.0.2.1", "b=192.0.2.2");
  for (const [words, message] of [
    ["replace c", /no member is named "c"; .* has a, b/],
    ["replace a b", /unexpected argument "b"/],
    ["replace a=", /address/],
    ["replace a=192.0.2.2", /b already has the address .* run kvorum member replace b/],
    ["add c", /write NAME=ADDRESS/],
    ["add ../c=192.0.2.3", /name/],
  ] as const) {
    await space.rejects(["member", ...words.split(" "), "--apply", "--dir", space.out], message);
  }
});
