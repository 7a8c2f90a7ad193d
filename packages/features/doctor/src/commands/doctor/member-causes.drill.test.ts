/**
 * Reproduces the problems that involve a single member. The test numbers refer to the causes in
 * docs/spec/doctor.md.
 */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { setPriority } from "node:os";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import {
  freePorts,
  kvorumServer,
  MemberProcess,
  OpensslCa,
  referenceServer,
  repositoryRoot,
  type ServerCommand,
  SystemCallFaults,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { WatchConnection } from "@kvorum/transport";
import { connect, doctor, during, expectFinding, TIMEOUTS, times } from "../../testing/doctor.ts";

const MEGABYTE = "x".repeat(1_000_000);

async function start(
  t: TestContext,
  command: ServerCommand | null,
  flags: string[] = [],
  furtherClientUrls: string[] = [],
) {
  const member = await MemberProcess.start({ command: command!, flags, furtherClientUrls });
  t.after(() => member.dispose());
  return { member, url: member.clientUrl, etcd: connect(t, member.clientUrl) };
}

for (const [label, command] of [
  ["Kvorum", kvorumServer()],
  ["Go etcd", referenceServer()],
] as const) {
  describe(`doctor against ${label}`, {
    skip: command === null && "not on PATH: etcd",
    concurrency: 2,
  }, () => {
    test("a slow disk", { skip: skipWithout("strace") }, async (t) => {
      const { member, url, etcd } = await start(t, command);
      await using _faults = await SystemCallFaults.attach(member.pid!, {
        calls: "fdatasync",
        effect: "delay_exit=70000",
      });
      // If its window has too few syncs, doctor uses all syncs since startup, and needs 30 of them.
      for (let i = 0; i < 30; i++) await etcd.put("a", "");
      const { evidence } = await during(
        () => etcd.put("a", ""),
        () => expectFinding("disk", /disk of m1 is slow/, url, "--tolerance=5"),
      );
      assert.match(evidence, /p99 of WAL fsync/);
    });

    test("an exhausted quota, which the suggested commands fix", async (t) => {
      const { url, etcd } = await start(t, command, ["--quota-backend-bytes=8000000"]);
      await assert.rejects(async () => {
        for (;;) await etcd.put("a", MEGABYTE);
      }, /database space exceeded/);
      const { commands } = await expectFinding("space", /quota is exhausted/, url);
      const env = { ...process.env, PATH: `${join(repositoryRoot, "bin")}:${process.env["PATH"]}` };
      for (const line of commands)
        execFileSync("sh", ["-c", `${line} ${TIMEOUTS.join(" ")}`], { env, stdio: "pipe" });
      await etcd.put("a", MEGABYTE);
    });

    test("no compaction, and a runaway writer whose key stays out of the bundle", async (t) => {
      const { url, etcd } = await start(t, command);
      using directory = TemporaryDirectory.create({ name: "doctor" });
      const key = "hot'; rm -rf private\u001b[2J";
      const write = () => times(400, () => etcd.put(key, "VALUE"));
      await during(write, async () => {
        const { commands } = await expectFinding(
          "writers",
          /hot'; rm -rf private\\x1b\[2J" is rewritten/,
          url,
        );
        assert.ok(commands[0]!.endsWith(` get -- 'hot'\\''; rm -rf private\u001b[2J'`));
        for (let attempt = 0, text = ""; !text.includes("REDACTED"); attempt++) {
          const path = join(directory.path, `${attempt}.json`);
          const { stdout } = await runKvorum([
            "doctor",
            "--endpoints",
            url,
            "--window=1s",
            "--bundle",
            path,
            ...TIMEOUTS,
          ]);
          assert.ok(!stdout.includes("\u001b"));
          text = readFileSync(path, "utf8");
          assert.match(text, /etcd_server_has_leader 1/);
          assert.doesNotMatch(text, /private|VALUE/);
        }
        await expectFinding("compaction", /never been compacted/, url);
      });
    });

    test("large reads, and fragmentation", async (t) => {
      const { url, etcd } = await start(t, command);
      for (let round = 0; round < 12; round++)
        await times(10, (i) => etcd.put(`big/${round}/${i}`, MEGABYTE));
      const read = () => etcd.raw.kv.range({ key: "big/0/0", rangeEnd: "big/0/3" });
      await during(
        () => times(3, read),
        () => expectFinding("memory", /very large ranges/, url),
      );
      await etcd.deleteAll({ prefix: "big/" });
      await etcd.raw.kv.compact({ revision: (await etcd.put("a", "")).revision, physical: true });
      // Freed pages are counted as free only after later commits, so keep writing.
      await during(
        () => etcd.put("a", ""),
        () => expectFinding("fragmentation", /mostly free space/, url),
      );
    });

    test("leaked watchers, a lease storm and a login storm", async (t) => {
      const { url, etcd } = await start(t, command, ["--bcrypt-cost=4"]);
      const watches = new WatchConnection(etcd.client, { requireLeader: false });
      t.after(() => watches.close());
      const leak = (round: number) =>
        times(40, async (i) => {
          watches.watch({ key: Buffer.from(`${round}/${i}`) });
          await etcd.raw.lease.grant({ TTL: 600 });
        });
      await during(leak, () =>
        Promise.all([
          expectFinding("watchers", /keeps growing/, url),
          expectFinding("storms", /Leases are granted/, url),
        ]),
      );
      watches.close();
      await etcd.auth.addUser("root", "pw");
      await etcd.auth.addRole("root");
      await etcd.auth.grantRole("root", "root");
      await etcd.auth.enable();
      const logIn = () =>
        times(5, () => etcd.raw.auth.authenticate({ name: "root", password: "pw" }));
      await during(logIn, () => expectFinding("storms", /Clients log in/, url, "--user=root:pw"));
    });

    test("a certificate that expires soon, has the wrong name or an unknown CA", {
      skip: skipWithout("openssl"),
    }, async (t) => {
      using directory = TemporaryDirectory.create({ name: "doctor" });
      const ca = new OpensslCa(directory.path);
      const { cert, key } = ca.issue({
        name: "s",
        commonName: "server",
        alternativeNames: "IP:127.0.0.1",
      });
      const [port] = await freePorts(1);
      const url = `https://127.0.0.1:${port}`;
      await start(t, command, ["--cert-file", cert, "--key-file", key], [url]);
      await expectFinding(
        "certificates",
        /server certificate of m1 expires in 4\d h/,
        url,
        "--cacert",
        ca.cert,
      );
      const misnamed = await expectFinding(
        "certificates",
        /TLS to/,
        `https://localhost:${port}`,
        "--cacert",
        ca.cert,
      );
      assert.match(misnamed.cause, /does not name the host/);
      assert.match((await expectFinding("certificates", /TLS to/, url)).cause, /did not issue/);
    });
  });
}

test("a member that is starved of CPU", { skip: skipWithout("taskset") }, async (t) => {
  const { member, url, etcd } = await start(t, kvorumServer());
  const cpu = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))![1]!;
  execFileSync("taskset", ["-a", "-p", "-c", cpu, String(member.pid)]);
  // This leaves the member 2 % of the CPU, which is too little even after V8 has optimized its code.
  setPriority(member.pid!, 18);
  // The loop also stops if this process is killed.
  const hog = spawn(
    "taskset",
    ["-c", cpu, "sh", "-c", `while kill -0 ${process.pid}; do :; done`],
    { stdio: "ignore" },
  );
  t.after(() => hog.kill());
  await during(
    // On a busy host, the starved member lets some puts time out.
    () =>
      times(100, (i) => etcd.put(`${i}`, "").catch(({ code }) => assert.equal(code, "Timeout"))),
    () => expectFinding("cpu", /starved of CPU/, url).finally(() => hog.kill()),
  );
});

test("an endpoint without a member exits with 3, and no check is ok", async () => {
  const [port] = await freePorts(1);
  const { exit, checks, findings } = await doctor(`127.0.0.1:${port}`);
  assert.equal(exit, 3);
  assert.match(findings[0]!.evidence, /ECONNREFUSED/);
  assert.deepEqual(
    checks.filter(({ status }) => status === "ok"),
    [],
  );
});

test("invalid flags are rejected before the window", async () => {
  for (const flag of [
    "--window=0s",
    "--window=5",
    "--tolerance=0",
    "--bundle=/",
    "--wal-dir=w",
    "--endpoints=ftp://a",
  ]) {
    assert.equal((await runKvorum(["doctor", flag])).exit, 128, flag);
  }
});
