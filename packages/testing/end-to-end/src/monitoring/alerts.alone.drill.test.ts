/** Causes the fault of every shipped alert on real members, and requires that the alert fires. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { copyFileSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { describe, test } from "node:test";
import { assertFeature } from "@kvorum/base";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { Etcd } from "@kvorum/library";
import { etcdserverpb } from "@kvorum/proto";
import type { Extension, ExtensionHost } from "@kvorum/server/extension";
import {
  clusterPrograms,
  freePorts,
  RawClient,
  SystemCallFaults,
  skipWithout,
  until,
  withCluster,
} from "@kvorum/testkit";
import { runKvorum, startTestMember } from "@kvorum/testkit/features";
import { AlertProbe, MONITORING_FOLDER, RULES, seen } from "./alert-probe.ts";
import { startProbedMember } from "./probed-member.ts";
import { metricsIn, scrape } from "./scrape.ts";

const skip =
  (process.getuid?.() !== 0 && "needs root to mount a small disk") ||
  skipWithout("promtool", "strace", "unshare", "prlimit");

const LARGE = "x".repeat(200_000);
const pair = () => clusterPrograms(["kvorum", "kvorum"]);
const times = (count: number, call: (index: number) => Promise<unknown>) =>
  Promise.allSettled(Array.from({ length: count }, (_, index) => call(index)));
const reaches = (url: string, series: string, isReached: (value: number) => boolean) =>
  until(async () => isReached((await scrape(url)).get(series)!), { what: series, intervalMs: 100 });

async function register(url: string, instance: string, port: number, check: object) {
  const body = JSON.stringify({
    address: `127.0.0.1:${port}`,
    checks: [{ intervalMs: 1000, ...check }],
  });
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`${url}/api/v1/services/${instance}`, {
    method: "PUT",
    headers,
    body,
  });
  assert.ok(response.ok, await response.text());
}

describe("alerts fire", { skip, concurrency: 3 }, () => {
  test("on leader changes and a lost quorum", async () => {
    await withCluster({ programs: pair() }, async (cluster) => {
      const [first, second] = [cluster.members[0]!, cluster.members[1]!];
      const [port] = await freePorts(1);
      const flags = [`--listen-dns-urls=dns://127.0.0.1:${port}`, "--dns-max-stale=1s"];
      const learner = await cluster.addMember(pair()[0]!, { isLearner: true, flags });
      await reaches(learner.clientUrl, "kvorum_learner_lag_seconds", (lag) => lag < 5);
      const probe = await AlertProbe.start(...cluster.members.map(({ clientUrl }) => clientUrl));
      for (const member of [second, first]) await cluster.moveLeader(member);
      await probe.fires("EtcdFrequentLeaderChanges", { recurs: true });
      const client = await first.control();
      await second.kill();
      const writes = times(10, () => client.invoke("KV/Put", { key: Buffer.from("k") }));
      await probe.fires("EtcdMemberDown");
      await probe.fires("EtcdNoLeader");
      await probe.fires("KvorumLearnerLagging", { recurs: true });
      const resolver = new Resolver();
      resolver.setServers([`127.0.0.1:${port}`]);
      const provoke = () => times(1, () => resolver.resolve4("web.service.kvorum.internal"));
      await probe.fires("KvorumDnsFailing", { recurs: true, provoke });
      await writes;
      await probe.fires("EtcdProposalsFailing", { recurs: true });
    });
  });

  test("on a stalled disk", async () => {
    await withCluster(
      { programs: clusterPrograms(["kvorum", "kvorum", "kvorum"]) },
      async (cluster) => {
        const member = cluster.members[0]!;
        const probe = await AlertProbe.start(member.clientUrl);
        const plan = { calls: "fdatasync", effect: "delay_enter=20s" };
        await using _stall = await SystemCallFaults.attach(member.pid!, plan);
        await (await member.control()).invoke("KV/Put", { key: Buffer.from("k") });
        await probe.fires("KvorumDiskStalled");
      },
    );
  });

  test("on a slow link and different settings", async () => {
    await withCluster({ programs: pair(), peerLink: {} }, async (cluster) => {
      const [first, second] = [cluster.members[0]!, cluster.members[1]!];
      const probe = await AlertProbe.start(first.clientUrl, second.clientUrl);
      await second.kill();
      cluster.links.shape([first], [second], { roundTripMs: 250 });
      second.flags = ["--max-txn-ops=64"];
      second.launch();
      await probe.fires("KvorumSettingsDiffer");
      await probe.fires("EtcdSlowPeer", { recurs: true });
    });
  });

  test("on a slow disk, a stalled process and a lack of file descriptors", async (t) => {
    const { member, etcd, probe } = await startProbedMember(t, () => []);
    const provoke = () => etcd.put("key", "value");
    const plan = { calls: "fdatasync,fsync,pwrite64", effect: "delay_exit=300000" };
    const faults = await SystemCallFaults.attach(member.pid!, plan);
    for (const alert of ["EtcdSlowWalFsync", "EtcdSlowStoreCommit", "KvorumEventLoopBlocked"]) {
      await probe.fires(alert, { recurs: true, provoke });
    }
    await faults.detach();
    const open = readdirSync(`/proc/${member.pid}/fd`).length;
    execFileSync("prlimit", [`--pid=${member.pid}`, `--nofile=${open + 4}:`]);
    await probe.fires("EtcdFileDescriptorsNearlyExhausted");
  });

  test("on limits, invalid files and an expiring certificate", async (t) => {
    const { etcd, probe, home } = await startProbedMember(t, async ({ home }) => {
      const terminal = Object.assign(new ScriptedTerminal({}), { wallMs: Date.now });
      await runKvorum(["init", "--local", "a", `--out=${home}/tls`, "--days=13"], { terminal });
      writeFileSync(`${home}/limits`, "mode: enforce\nprefixes: [{prefix: a/, max-keys: 1}]");
      writeFileSync(`${home}/policy`, "rules: []");
      const audit = [`--audit-log-path=${home}/audit`, `--audit-policy-file=${home}/policy`];
      return [...audit, `--limits-file=${home}/limits`, `--trusted-ca-file=${home}/tls/a/ca.crt`];
    });
    await etcd.put("a/1", "");
    await probe.fires("KvorumPrefixQuotaNearlyFull");
    await assert.rejects(etcd.put("a/2", ""));
    await probe.fires("KvorumRequestsOverLimit", { recurs: true });
    for (const file of ["limits", "policy"]) writeFileSync(`${home}/${file}`, "{");
    copyFileSync(`${home}/tls/a/server.crt`, `${home}/tls/a/ca.crt`);
    await probe.fires("KvorumCertificateExpiring");
    await probe.fires("KvorumLimitsFileInvalid");
    await probe.fires("KvorumAuditPolicyInvalid");
  });

  for (const [mode, alert] of [
    ["drop", "KvorumAuditRecordsDropped"],
    ["strict", "KvorumAuditRejectsRequests"],
  ] as const) {
    test(`on a full audit disk in ${mode} mode`, async (t) => {
      const { etcd, probe, fillDisk } = await startProbedMember(t, ({ disk }) => [
        `--audit-log-path=${disk}/audit`,
        `--audit-mode=${mode}`,
      ]);
      await fillDisk();
      const deletes = Array.from({ length: 100 }, (_, i) => ({ delete: `${i}`.padEnd(1000, "k") }));
      const provoke = () => times(100, () => etcd.transaction({ do: deletes }));
      await probe.fires("KvorumAuditWriteFailing", { provoke });
      await probe.fires(alert, { provoke });
    });
  }

  const RECOVERY = ["--quota-backend-bytes=8000000", "--auto-space-recovery"];

  test("on history that is too recent to compact", async (t) => {
    const { etcd, probe } = await startProbedMember(t, () => RECOVERY);
    const provoke = () => times(10, () => etcd.put("key", LARGE));
    await probe.fires("KvorumMaintenanceDelayed", { provoke });
  });

  test("on a full quota, its recovery, and a full data disk", async (t) => {
    const { etcd, probe, fillDisk, freeDisk } = await startProbedMember(t, ({ disk, home }) => [
      ...RECOVERY,
      ...["--auto-space-min-history=0s", `--data-dir=${disk}/data`, `--wal-dir=${home}/wal`],
    ]);
    let count = 0;
    const provoke = () => times(10, () => etcd.put(`key/${count++}`, LARGE));
    await probe.fires("EtcdAlarmActive", { provoke });
    await probe.fires("EtcdQuotaNearlyFull");
    await probe.fires("KvorumSpaceRecoveryBlocked");
    await etcd.deleteAll({ prefix: "key/" });
    await probe.fires("KvorumQuotaAlarmDisarmed");
    count = 100;
    await probe.fires("EtcdAlarmActive", { provoke });
    await fillDisk();
    freeDisk(1 << 20);
    await probe.fires("KvorumDiskNearlyFull");
    await etcd.deleteAll({ from: "key/120", to: "key0" });
    await probe.fires("KvorumMaintenanceFailing");
  });

  test("on a nearly full heap", async (t) => {
    const smallHeap = ["NODE_OPTIONS=--max-old-space-size=96"];
    const { member, etcd, probe } = await startProbedMember(
      t,
      () => ["--enable-catalog"],
      smallHeap,
    );
    let count = 0;
    const listing = JSON.stringify({ address: "10.0.0.1:80", metadata: { a: "x".repeat(2000) } });
    await probe.fires("KvorumCatalogIncomplete", {
      provoke: () => times(500, () => etcd.put(`services/web/${count++}`, listing)),
    });
    using client = await RawClient.connect({ port: member.clientPort });
    const watches = client.stream("/etcdserverpb.Watch/Watch", { onMessage() {}, onEnd() {} });
    const watch = async () => {
      const key = Buffer.from(`${count++}`.padEnd(1000));
      watches.send(etcdserverpb.encodeWatchRequest({ createRequest: { key } }));
    };
    await probe.fires("KvorumHeapRejections", { provoke: () => times(5000, watch) });
  });

  test("on a failing and a stopped extension", async (t) => {
    let host!: ExtensionHost;
    const start = (started: ExtensionHost): void => {
      host = started;
    };
    const extension: Extension = {
      name: "faulty",
      flags: {},
      isEnabled: () => true,
      load: async () => ({ start }),
    };
    const probe = await AlertProbe.start(
      (await startTestMember(t, { extensions: [extension] })).url,
    );
    host.run("failing task", () => Promise.reject(new Error("failed")));
    await probe.fires("KvorumExtensionFailing", { recurs: true });
    host.run("inconsistent task", async () => assertFeature(false, "inconsistent"));
    await probe.fires("KvorumExtensionStopped");
  });

  test("on the faults of a service catalog", async (t) => {
    const flags = ["--enable-catalog", "--health-check-allow=127.0.0.1/32"];
    const [port, closedPort] = await freePorts(2);
    const target = createServer((socket) => socket.on("error", () => socket.destroy()).resume());
    t.after(() => void target.close());
    await once(target.listen(port!, "127.0.0.1"), "listening");
    await withCluster({ programs: pair(), flags }, async (cluster) => {
      const urls = cluster.members.map(({ clientUrl }) => clientUrl);
      const url = urls[0]!;
      await reaches(url, "kvorum_catalog_checkers", (count) => count === 2);
      const probe = await AlertProbe.start(...urls);
      for (let i = 0; i < 40; i++) await register(url, `web/${i}`, port!, { type: "tcp" });
      await reaches(url, 'kvorum_catalog_instances{state="passing"}', (count) => count === 40);
      await once(target.close(), "close");
      await probe.fires("KvorumCheckerResigning", { recurs: true });
      await probe.fires("KvorumServiceDown");

      await once(target.listen(port!, "127.0.0.1"), "listening");
      const hanging = { type: "http", url: "/", timeoutMs: 60_000 };
      let count = 0;
      await probe.fires("KvorumProbesDelayed", {
        provoke: () => times(100, () => register(url, `slow/${count++}`, port!, hanging)),
      });

      const etcd = new Etcd(url);
      await etcd.put("kvorum/catalog/services/web/0/definition", "{").finally(() => etcd.close());
      await probe.fires("KvorumCatalogKeysUnreadable");

      const terminal = new ScriptedTerminal({});
      const source = `--import=dc2=http://127.0.0.1:${closedPort}`;
      const agent = runKvorum(["agent", `--endpoints=${url}`, source], { terminal });
      await probe.fires("KvorumImportExpired").finally(() => terminal.interrupt());
      await agent;

      for (const member of cluster.members) {
        await member.kill();
        member.flags = ["--enable-catalog"];
        member.launch();
      }
      await probe.fires("KvorumInstancesUnchecked");
    });
  });

  test("on a full and a vanished backup destination", async (t) => {
    const { member, etcd, disk, fillDisk, freeDisk } = await startProbedMember(t, ({ disk }) => [
      ...[`--backup-url=${disk}/archive`, "--backup-segment-interval=200ms"],
    ]);
    const verified = "kvorum_backup_last_verified_timestamp_seconds";
    await reaches(member.clientUrl, verified, (seconds) => seconds > 0);
    const probe = await AlertProbe.start(member.clientUrl);
    await probe.fires("KvorumBackupNotVerified", { minutes: 55 * 60 });
    const provoke = () => fillDisk().then(() => etcd.put("key", "value"));
    await probe.fires("KvorumBackupFailing", { provoke });
    await probe.fires("KvorumBackupBehind", { recurs: true, provoke });
    renameSync(`${disk}/archive`, `${disk}/moved`);
    await probe.fires("KvorumBackupDamaged");
    await probe.fires("KvorumBackupLostObjects");
    freeDisk();
    await probe.fires("KvorumBackupGap");
    await probe.fires("KvorumBackupHasHole");
    await probe.moves(verified);
  });

  for (const [flag, alert] of [
    ["--backup-full-interval=3s", "KvorumBackupFullSnapshotOld"],
    ["--backup-verify-interval=1s", "KvorumBackupVerificationFailed"],
  ] as const) {
    test(`on a full disk for backup work with ${flag}`, async (t) => {
      const { member, etcd, fillDisk } = await startProbedMember(t, ({ disk, home }) => [
        ...[`--backup-url=${home}/archive`, `--backup-work-dir=${disk}`],
        ...["--backup-segment-interval=200ms", flag],
      ]);
      await reaches(
        member.clientUrl,
        "kvorum_backup_last_full_timestamp_seconds",
        (time) => time > 0,
      );
      const probe = await AlertProbe.start(member.clientUrl);
      const provoke = () => fillDisk().then(() => etcd.put("key", "value"));
      await probe.fires(alert, { recurs: true, minutes: 7 * 60, provoke });
    });
  }

  test("and the gauges follow a client that stops reading", async (t) => {
    const { member, etcd, probe } = await startProbedMember(t, () => []);
    const body = JSON.stringify({ create_request: { key: btoa("key") } });
    const unread = await fetch(`${member.clientUrl}/v3/watch`, { method: "POST", body });
    await probe.moves("etcd_debugging_mvcc_slow_watcher_total", () =>
      times(20, () => etcd.put("key", LARGE)),
    );
    await unread.body!.cancel();
    await times(100, () => etcd.put("key", LARGE));
    const snapshot = await fetch(`${member.clientUrl}/v3/maintenance/snapshot`, {
      method: "POST",
      body: "{}",
    });
    await reaches(member.clientUrl, "etcd_mvcc_db_open_read_transactions", (count) => count > 0);
    await snapshot.body!.cancel();
  });
});

test("every alert has fired, and every metric of the alerts and the dashboard has moved", {
  skip,
}, () => {
  assert.deepEqual(
    RULES.map(({ alert }) => alert).filter((alert) => !seen.alerts.has(alert)),
    [],
  );
  const dashboard = readFileSync(`${MONITORING_FOLDER}/dashboard.json`, "utf8");
  const metrics = metricsIn([dashboard, ...RULES.map(({ expr }) => expr)].join());
  const constants = [...metrics].filter((name) => !seen.metrics.has(name));
  assert.deepEqual(constants, ["etcd_server_quota_backend_bytes"]);
});
