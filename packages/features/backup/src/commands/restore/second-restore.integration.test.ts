import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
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
  const restoreAndStart = async (member: MemberProcess) => {
    const { name, dataDirectory, peerUrl } = member;
    rmSync(dataDirectory, { recursive: true, force: true });
    await backupJson(
      ...["restore", `--from=${file}`, `--data-dir=${dataDirectory}`, `--name=${name}`],
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${[a, b, c].map((one) => `${one.name}=${one.peerUrl}`)}`,
    );
    await member.start();
  };

  await Promise.all([a, b].map(restoreAndStart));
  await Promise.all([a.stop(), b.stop()]);
  await Promise.all([a, c].map(restoreAndStart));
  await etcd.put("key", "second");
  await assert.rejects(b.start());
  assert.match(b.output, /second restore of the same backup/);
  assert.equal(await etcd.get("key"), "second");
});
