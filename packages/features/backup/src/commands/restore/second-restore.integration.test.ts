import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { until } from "@kvorum/base/testing";
import { Etcd } from "@kvorum/library";
import { kvorumServer, MemberProcess, repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import { backupJson } from "../testing/backup-commands.ts";

test("a member of an earlier restore of the same state does not join the later one", async (t) => {
  const directory = TemporaryDirectory.create({ name: "second-restore" });
  const prepare = (name: string) =>
    MemberProcess.prepare({
      command: kvorumServer()!,
      name,
      dataDirectory: join(directory.path, name),
    });
  const [a, b, c] = [await prepare("a"), await prepare("b"), await prepare("c")];
  const etcd = new Etcd({ endpoints: a.clientUrl, timeoutMs: 60_000 });
  t.after(async () => {
    etcd.close();
    await Promise.all([a, b, c].map((member) => member.dispose()));
    directory.remove();
  });
  const file = join(directory.path, "saved.db");
  await a.start();
  const save = [`--endpoints=${a.clientUrl}`, "--dial-timeout=60s", "snapshot", "save", file];
  await promisify(execFile)(join(repositoryRoot, "bin/etcdctl"), save);
  await a.kill();
  const cluster = `--initial-cluster=${[a, b, c].map((one) => `${one.name}=${one.peerUrl}`)}`;
  const restoreAndStart = async (member: MemberProcess) => {
    const { name, dataDirectory, peerUrl } = member;
    rmSync(dataDirectory, { recursive: true, force: true });
    await backupJson(
      ...["restore", `--from=${file}`, `--data-dir=${dataDirectory}`, `--name=${name}`],
      `--initial-advertise-peer-urls=${peerUrl}`,
      cluster,
    );
    await member.start();
  };

  await Promise.all([a, c].map(restoreAndStart));
  await etcd.put("old", "first");
  // This member learns from a snapshot which restore it belongs to.
  b.flags = [cluster, "--initial-cluster-state=existing"];
  await b.start();
  await Promise.all([a, b, c].map((member) => member.stop()));
  await Promise.all([a, c].map(restoreAndStart));
  await etcd.put("new", "second");
  await Promise.all([a.stop(), c.stop()]);

  // These two would be a quorum.
  const started = a.start();
  b.start().catch(() => {
    // It is killed before it has a quorum.
  });
  await until(() => [a, b].every(({ output }) => output.includes("a member of another restore")));
  await Promise.all([started, c.start()]);
  assert.deepEqual([await etcd.get("old"), await etcd.get("new")], [null, "second"]);
});
