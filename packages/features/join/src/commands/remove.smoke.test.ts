import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { startEtcd } from "@kvorum/test-server";
import { runKvorum } from "@kvorum/testkit/features";
import { cluster } from "@kvorum/transport";

test("member remove prints its plan, and removes members only with --apply", async () => {
  await using etcd = await startEtcd({ members: 3, flags: { "strict-reconfig-check": false } });
  const remove = (...words: string[]) =>
    runKvorum(["member", "remove", `--endpoints=${etcd.endpoints[0]}`, ...words]);
  using first = new Etcd(etcd.endpoints[0]!);
  const { client } = first;
  const names = async () =>
    (await client.unary(cluster.memberList, {})).members.map(({ name }) => name).sort();

  assert.match((await remove("m2", "m4")).stderr, /no member matches "m4"/);
  assert.match((await remove("m1", "m2", "m3", "--apply")).stderr, /no voter would remain/);
  const planned = await remove("m2", "m3");
  assert.match(planned.stdout, /Remaining voters: m1. Tolerated failures: 0./);
  assert.match(planned.stderr, /Add --apply/);
  assert.deepEqual(await names(), ["m1", "m2", "m3"]);

  const applied = await remove("m2", "m3", "m4", "--ignore-missing", "--apply");
  assert.equal(applied.exit, 0, applied.stderr);
  assert.deepEqual(await names(), ["m1"]);
});
