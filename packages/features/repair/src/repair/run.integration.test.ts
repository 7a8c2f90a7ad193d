import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { systemTimers } from "@kvorum/base/system";
import { LmdbBackend } from "@kvorum/storage";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";

test("repair rejects a cluster version that startup rejects", async () => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  await member.stop();
  const directory = join(member.dataDirectory, "member/snap");
  const backend = LmdbBackend.open({ directory, timers: systemTimers, onFailure: assert.ifError });
  backend.put("cluster", Buffer.from("clusterVersion"), Buffer.from("3.99.0"));
  await promisify(backend.flush.bind(backend))();
  await backend.close();
  const { exit, stderr } = await runKvorum(["repair", "--data-dir", member.dataDirectory]);
  assert.match(stderr, /cluster version is 3\.99\.0/);
  assert.equal(exit, 1);
});

test("repair reports a database of Go etcd next to the store", async () => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  await member.stop();
  writeFileSync(join(member.dataDirectory, "member/snap/db"), "");
  const { exit, stderr } = await runKvorum(["repair", "--data-dir", member.dataDirectory]);
  assert.match(stderr, /the Go etcd database.*to continue with the newer one: mv /);
  assert.equal(exit, 1);
});
