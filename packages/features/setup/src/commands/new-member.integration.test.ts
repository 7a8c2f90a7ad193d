import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { Etcd } from "@kvorum/library";
import { NamespaceNetwork, until } from "@kvorum/testkit";
import { auth, cluster } from "@kvorum/transport";
import { Hosts } from "../testing/hosts.ts";
import { Workspace } from "../testing/workspace.ts";

test("kvorum member replace and add", { skip: NamespaceNetwork.skip() }, async (t) => {
  using space = new Workspace(Date.now());
  await using hosts = new Hosts(space);
  const steps = await space.init(...[0, 1, 2].map((host) => hosts.argument(host)));
  const members = await Promise.all([0, 1, 2].map((host) => hosts.start(host)));
  await hosts.follow(steps, /^Connect/);
  const endpoints = [hosts.url(0), hosts.url(1)];
  const admin = (name: string) => space.read(`admin/${name}`);
  const tls = { ca: admin("ca.crt"), cert: admin("root.crt"), key: admin("root.key") };
  const etcd = new Etcd({ endpoints, tls });
  t.after(() => etcd.close());

  const command = (...words: string[]) => [
    ...["member", ...words, "--dir", space.out, `--endpoints=${endpoints.join()}`],
    ...["--cacert", space.path("admin/ca.crt"), "--cert", space.path("admin/root.crt")],
    ...["--key", space.path("admin/root.key"), "--dial-timeout=30s", "--command-timeout=30s"],
  ];
  /** @param stopsAt - the command dies when it announces this action */
  const run = (words: string[], stopsAt?: RegExp) => {
    const terminal = new ScriptedTerminal({});
    const write = terminal.writeError.bind(terminal);
    terminal.writeError = (text) =>
      stopsAt?.test(String(text)) ? assert.fail("died") : write(text);
    return space.run(command(...words), terminal);
  };
  const succeeds = async (...words: string[]) => {
    const { exit, stdout, stderr } = await run(words);
    assert.equal(exit, 0, stderr);
    return stdout;
  };
  const fails = async (words: string[], message: RegExp) => {
    const { exit, stderr } = await run([...words, "--apply"]);
    assert.match(stderr, message);
    assert.notEqual(exit, 0);
  };
  const listed = async () =>
    (await etcd.client.unary(cluster.memberList, { linearizable: true })).members;
  const users = async () => (await etcd.client.unary(auth.userList, {})).users;
  const hasJoined = (count: number) =>
    until(async () => {
      const voters = (await listed()).filter(({ isLearner }) => !isLearner);
      return voters.length === count && (await users()).join() === "root";
    });
  const isPlanned = (...words: string[]) => until(async () => (await run(words)).exit === 0);
  const keyStates = async () => (await space.states()).filter((one) => one.startsWith("m2")).sort();

  await t.test("refuses a member that responds", async () => {
    await fails(["replace", "m2"], /m2 responds/);
    await fails(["add", hosts.argument(2)], /already has a member named m2/);
    assert.equal(existsSync(space.path("ca/unfinished")), false);
  });

  await t.test("adds no member while one is dead, and plans without --apply", async () => {
    await members[2]!.kill();
    await isPlanned("replace", "m2");
    await fails(["add", hosts.argument(3)], /First repair or replace: m2/);
    assert.match(await succeeds("replace", "m2"), /Remove the dead member m2.*Revoke the 2 keys/s);
    assert.equal((await listed()).length, 3);
    assert.deepEqual(await keyStates(), ["m2 valid", "m2 valid"]);
  });

  await t.test(
    "finishes after an interruption at each step, and spares the successor",
    async () => {
      for (const step of [/^Remove/, /^Revoke/, /^Create/, /^Write/]) {
        await assert.rejects(run(["replace", "m2", "--apply"], step), /died/);
      }
      await succeeds("replace", "m2", "--apply");
      const key = space.read("m2/peer.key");
      assert.match(await succeeds("replace", "m2", "--apply"), /m2 is ready/);
      assert.equal(space.read("m2/peer.key"), key);
      rmSync(hosts.home(2), { recursive: true });
      members[2] = await hosts.start(2);
      await hasJoined(3);
      await fails(["replace", "m2"], /m2 responds/);
      assert.deepEqual(await keyStates(), ["m2 revoked", "m2 revoked", "m2 valid", "m2 valid"]);
      const { perm } = await etcd.client.unary(auth.roleGet, { role: "kvorum-revocations" });
      assert.equal(perm.length, 2);
    },
  );

  await t.test("adds a member", async () => {
    await succeeds("add", hosts.argument(3), "--apply");
    await hosts.start(3);
    await hasJoined(4);
    assert.match(await succeeds("add", hosts.argument(3), "--apply"), /m3 has joined/);
  });

  await t.test("replaces a successor that has died, at another address", async () => {
    await members[2]!.kill();
    await isPlanned("replace", "m2");
    await succeeds("replace", "m2=m2.invalid", "--apply");
    assert.match(space.read("m2/etcd.conf.yml"), /advertise-client-urls: "https:..m2.invalid:/);
    assert.match(space.read("admin/env"), /m2\.invalid/);
    assert.equal((await listed()).length, 3);
  });
});
