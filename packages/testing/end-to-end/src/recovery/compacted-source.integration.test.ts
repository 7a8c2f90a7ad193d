/** A compaction removes the source revision after a command has written its first keys. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { Etcd } from "@kvorum/library";
import { HANG_LIMIT_MS, kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { Client, kv } from "@kvorum/transport";
import { eventually } from "./drill.ts";

test("a compaction during the writes", async (t) => {
  using archive = TemporaryDirectory.create({ name: "archive" });
  const flags = [`--backup-url=file://${archive.path}`, "--backup-segment-interval=1s"];
  await using member = await MemberProcess.start({ command: kvorumServer()!, flags });
  await using etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: HANG_LIMIT_MS });
  const kvorum = (line: string, variables = {}) => {
    const env = {
      ETCDCTL_ENDPOINTS: member.clientUrl,
      ETCDCTL_DIAL_TIMEOUT: "60s",
      ETCDCTL_COMMAND_TIMEOUT: "60s",
      ...variables,
    };
    const terminal = Object.assign(new ScriptedTerminal({ env }), { wallMs: Date.now });
    return runKvorum(line.split(" "), { terminal });
  };
  const backUp = () => eventually("a backup", async () => (await kvorum("backup now")).exit === 0);
  const countKeys = async () => (await etcd.list({ prefix: "k/" })).entries.length;
  await backUp();

  let isCompactionDue = false;
  const unary = Reflect.get(Client.prototype, "unary");
  t.mock.method(
    Client.prototype,
    "unary",
    async function (this: Client, ...args: Parameters<typeof unary>) {
      const response = await unary.apply(this, args);
      if (isCompactionDue && args[0].path === kv.txn.path && (await countKeys()) > 0) {
        isCompactionDue = false;
        const { revision } = await etcd.list({ prefix: "k/" });
        await etcd.raw.kv.compact({ revision });
      }
      return response;
    },
  );
  /** Writes and deletes the keys. Returns the flags that restore them. */
  const prepare = async (): Promise<string> => {
    await Promise.all(Array.from({ length: 300 }, (_, i) => etcd.put(`k/${i}`, "v")));
    const { revision } = await etcd.list({ prefix: "k/" });
    await etcd.deleteAll({ prefix: "k/" });
    isCompactionDue = true;
    return `--prefix k/ --revision ${revision} --apply`;
  };

  await t.test("undelete continues from the archive", async () => {
    const selection = await prepare();
    await backUp();
    const { exit, stdout, stderr } = await kvorum(`backup undelete ${selection}`, {
      ETCD_BACKUP_URL: archive.path,
    });
    assert.match(stderr, /Continuing from the archive/);
    assert.deepEqual(stdout.match(/^(Plan:|Wrote) \d+/gm), ["Plan: 300", "Wrote 300"], stderr);
    assert.deepEqual([exit, await countKeys()], [0, 300]);
  });

  for (const command of ["backup undelete", "revert"]) {
    await t.test(
      `${command} without an archive reports its writes, and points to one`,
      async () => {
        const { exit, stdout, stderr } = await kvorum(`${command} ${await prepare()}`);
        assert.deepEqual([exit, await countKeys()], [1, 128]);
        assert.match(stdout, /Wrote 128 keys/);
        assert.match(stderr, /Error: .*--from/s);
        assert.doesNotMatch(stderr, /To finish|may or may not/);
      },
    );
  }
});
