import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { kv, maintenance } from "@kvorum/transport";
import { startRestored, waitForRevision } from "./testing/backup-commands.ts";

const QUOTA_BYTES = 8 << 20;
const FLAGS = [`--quota-backend-bytes=${QUOTA_BYTES}`, "--unsafe-no-fsync"];

const connect = ({ clientUrl }: MemberProcess) =>
  new Etcd({ endpoints: [clientUrl], timeoutMs: 60_000 });

function putMany(etcd: Etcd, prefix: string, count: number, valueBytes: number) {
  const value = "v".repeat(valueBytes);
  return Promise.all(Array.from({ length: count }, (_, index) => etcd.put(prefix + index, value)));
}

test("an archive whose log exceeds the quota is restored within that quota", async (t) => {
  using archive = TemporaryDirectory.create({ name: "archive" });
  const url = `file://${archive.path}`;
  await using member = await MemberProcess.prepare({
    command: kvorumServer()!,
    flags: [...FLAGS, `--backup-url=${url}`, "--backup-segment-interval=1s"],
  });
  await member.start();
  const etcd = connect(member);
  t.after(() => etcd.close());
  const connection = [`--endpoints=${member.clientUrl}`];
  await waitForRevision(connection, 1);

  await putMany(etcd, "cold/", 1200, 3900);
  let revision = 0;
  for (let round = 0; round < 24; round++) {
    const written = await putMany(etcd, "hot/", 8, 50_000);
    revision = Math.max(...written.map((result) => result.revision));
    await etcd.client.unary(kv.compact, { revision, physical: true });
  }
  await waitForRevision(connection, revision);
  const before = await etcd.client.unary(maintenance.status, {});

  await using restored = await startRestored([`--from=${url}`, "--keep-revisions"], FLAGS);
  const copy = connect(restored.member);
  t.after(() => copy.close());
  assert.equal((await copy.put("after", "v")).revision, revision + 1);
  const after = await copy.client.unary(maintenance.status, {});
  assert.deepEqual(after.errors, []);
  t.diagnostic(`the store had ${before.dbSize} bytes, and has ${after.dbSize} after the restore`);
  assert.ok(after.dbSize <= before.dbSize);
});
