import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import type { Extension } from "@kvorum/server/extension";
import { until } from "@kvorum/testkit";
import { decide, enableAuth, startTestMember } from "@kvorum/testkit/features";
import { space } from "./extension.ts";

const RECOVERY = [
  "--quota-backend-bytes=1000000",
  "--auto-space-recovery",
  "--auto-space-min-history=0s",
];
/**
 * A value so large that writing it twice exceeds the quota while the file is still below the
 * recovery threshold.
 */
const LARGE = "x".repeat(520_000);

async function metric(url: string, series: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split("\n");
  const line = lines.find((text) => text.startsWith(`${series} `));
  assert.ok(line !== undefined, series);
  return Number(line.slice(series.length));
}

const disarms = (url: string) =>
  metric(url, 'kvorum_space_actions_total{action="disarm",result="success"}');
const isBlocked = async (url: string, reason: string) =>
  (await metric(url, `kvorum_space_blocked{reason="${reason}"}`)) === 1;

/** Returns the number of successful puts before the first rejection. */
async function putUntilFull(put: (count: number) => Promise<unknown>): Promise<number> {
  for (let count = 0; ; count++) {
    try {
      await put(count);
    } catch (error) {
      assert.match(String(error), /database space exceeded/);
      return count;
    }
  }
}

test("with auth enabled, recovery compacts and disarms through interceptable calls", async (t) => {
  const calls: string[] = [];
  const observer: Extension = {
    name: "observer",
    flags: {},
    isEnabled: () => true,
    load: async () => ({
      start: (host) =>
        host.intercept(({ api, method }) => void (api === "space" && calls.push(method))),
    }),
  };
  const { etcd, url } = await startTestMember(t, {
    extensions: [space, observer],
    flags: RECOVERY,
  });
  await enableAuth(etcd);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  await root.put("kept", "value");
  await putUntilFull(() => root.put("hot", "x".repeat(100_000)));
  await until(async () => (await disarms(url)) === 1);
  await root.put("hot", "accepted");
  assert.equal(await root.get("kept"), "value");
  // The in-memory backend has no free space to reclaim.
  assert.deepEqual([...new Set(calls)].sort(), [
    "/etcdserverpb.KV/Compact",
    "/etcdserverpb.Maintenance/Alarm",
  ]);
});

test("keys that fill the quota are never deleted, and recovery resumes after a deletion", async (t) => {
  const { etcd, url } = await startTestMember(t, { flags: RECOVERY });
  const count = await putUntilFull((at) => etcd.put(`data/${at}`, "x".repeat(50_000)));
  await until(() => isBlocked(url, "live_data"));
  assert.ok((await etcd.count({ prefix: "data/" })) >= count);
  assert.equal(await disarms(url), 0);
  await etcd.deleteAll({ prefix: "data/" });
  await until(async () => (await disarms(url)) === 1);
  await etcd.put("data/0", "accepted");
});

test("history within --auto-space-min-history is kept", async (t) => {
  const { etcd, server, url } = await startTestMember(t, { flags: RECOVERY.slice(0, 2) });
  await putUntilFull(() => etcd.put("hot", "x".repeat(100_000)));
  await until(() => isBlocked(url, "min_history"));
  assert.ok(server.member.store.compactRevision <= 0);
});

test("after three disarms the alarm stays, and the largest prefixes are logged", async (t) => {
  const { etcd, output, server, url } = await startTestMember(t, { flags: RECOVERY });
  await etcd.put("uploads/large/a", LARGE);
  await until(() => server.member.store.backend.sizeBytes > LARGE.length);
  for (let round = 1; round <= 4; round++) {
    await assert.rejects(etcd.put("uploads/large/b", LARGE), /database space exceeded/);
    if (round <= 3) await until(async () => (await disarms(url)) === round);
  }
  await until(() => isBlocked(url, "disarm_limit"));
  assert.equal(await disarms(url), 3);
  await assert.rejects(etcd.put("a", "b"), /database space exceeded/);
  assert.match(output.join(""), /automatic maintenance is blocked.*disarm_limit/);
  await until(() => output.join("").includes("largest key prefixes"));
  assert.match(output.join(""), /"uploads\/large\/: 520\d{3} bytes live/);
});

test("a negative --auto-space-min-history prevents startup", () => {
  const { decision, output } = decide({ flags: ["--auto-space-min-history=-1s"] });
  assert.equal(decision.action, "exit");
  assert.match(output.join(""), /--auto-space-min-history must not be negative/);
});
