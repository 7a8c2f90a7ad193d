import assert from "node:assert/strict";
import { test } from "node:test";
import { goServer, kvorumServer, MemberProcess, skipWithout, withCluster } from "@kvorum/testkit";
import { connect, doctor, times } from "../../testing/doctor.ts";

async function check(url: string, ...flags: string[]) {
  const result = await doctor(url, "--migration", ...flags);
  return { ...result, found: result.findings.map((one) => `${one.severity} ${one.check}`) };
}

test("--migration reports v2 data, and an old patch release once auth is enabled", {
  skip: skipWithout("etcd-3.5"),
}, async (t) => {
  await using member = await MemberProcess.start({
    command: goServer("3.5")!,
    flags: ["--enable-v2"],
  });
  const url = member.clientUrl;
  const { auth, maintenance } = connect(t, url).raw;
  const clean = await check(url);
  assert.deepEqual([clean.exit, clean.found], [0, []]);
  assert.match(clean.plan!.wayBack, /--target-version 3\.5/);
  const { version, header } = await maintenance.status({});
  assert.equal(header!.revision, 1);
  if (Number(version.split(".")[2]) >= 30) return t.skip(`etcd ${version} has all fixes`);

  await fetch(`${url}/v2/keys/k?value=v`, { method: "PUT" });
  await auth.userAdd({ name: "root", password: "p" });
  await auth.userGrantRole({ user: "root", role: "root" });
  await auth.enable({});
  const { exit, found, findings } = await check(url, "--user=root:p");
  assert.deepEqual(
    [exit, found],
    [2, ["critical releases", "warning anonymous-calls", "warning v2"]],
  );
  assert.match(findings[0]!.advice, /3\.5\.30/);
  assert.match(findings[1]!.cause, /Patroni/);
  const anonymous = await fetch(`${url}/v3/cluster/member/list`, { method: "POST", body: "{}" });
  assert.equal(anonymous.status, 200, "the warning is true");
  assert.ok(
    (await check(url)).found.includes("critical import-size"),
    "keys are unreadable without a login",
  );
});

test("--migration predicts a rejected import, and names a quota with which it succeeds", {
  skip: skipWithout("etcd-3.6"),
}, async (t) => {
  const go = goServer("3.6")!;
  await withCluster(
    { programs: [go], flags: ["--quota-backend-bytes=8200000"] },
    async (cluster) => {
      const member = cluster.members[0]!;
      const etcd = connect(t, member.clientUrl);
      await times(1000, (i) => etcd.put(`k/${i}`, "v".repeat(4200)));
      const { exit, findings } = await check(member.clientUrl);
      assert.deepEqual([exit, findings[0]!.check], [2, "import-size"]);
      const before = await cluster.agreement();
      const restart = async (command: typeof go) => {
        await member.stop();
        member.command = command;
        member.launch();
        await member.serving();
        assert.equal((await cluster.agreement()).hash, before.hash);
      };
      await assert.rejects(restart(kvorumServer()!), /start with --quota-backend-bytes=12582912 /);
      await restart(go);
      member.flags = [findings[0]!.commands[0]!.split(" ")[1]!];
      assert.deepEqual(member.flags, ["--quota-backend-bytes=12582912"]);
      await restart(kvorumServer()!);
      await connect(t, member.clientUrl).put("k", "v");
    },
  );
});
