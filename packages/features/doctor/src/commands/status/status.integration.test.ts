import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { clusterFlags, runKvorum, startTestMember } from "@kvorum/testkit/features";
import type { Summary } from "../../summary.ts";

test("status shows every member, and exits with 1 for an alarm or a member that is down", async (t) => {
  const members = await Promise.all(
    (await clusterFlags(3)).map((flags) => startTestMember(t, { flags })),
  );
  const { etcd, url } = members[0]!;
  const status = (...words: string[]) =>
    runKvorum([
      "status",
      `--endpoints=${members.map((one) => one.url).join()}`,
      "--dial-timeout=1m",
      "--command-timeout=1m",
      ...words,
    ]);
  // A member's name is listed once the others have applied its publication.
  await until(async () => (await status()).exit === 0);
  const summary: Summary = JSON.parse((await status("-w", "json")).stdout);
  assert.deepEqual(summary.members.map(({ role }) => role).sort(), [
    "follower",
    "follower",
    "leader",
  ]);
  assert.deepEqual([summary.status, summary.alarms, summary.backup], ["ok", [], null]);
  assert.match(
    (await status()).stdout,
    /^m0 +\w+ +healthy +Kvorum [\d.]+ +\d+ +\d.* of .*The cluster is healthy/ms,
  );

  // These members all advertise the default URL, so one endpoint does not lead to the others.
  const partial = await runKvorum(["status", `--endpoints=${url}`, "--command-timeout=1m"]);
  assert.equal(partial.exit, 1);
  assert.match(partial.stdout, /^m1 +- +unknown: .*Not every member could be examined/ms);

  const alarm = { memberID: BigInt(`0x${summary.members[1]!.id}`), alarm: 1 };
  await etcd.raw.maintenance.alarm({ ...alarm, action: 1 });
  const alarmed = await status();
  assert.equal(alarmed.exit, 1);
  assert.match(alarmed.stdout, /Alarms: +NOSPACE \(m1\).*degraded.*kvorum doctor/s);
  await etcd.raw.maintenance.alarm({ ...alarm, action: 2 });

  await members[2]!.server.stop();
  const degraded = await status();
  assert.equal(degraded.exit, 1);
  assert.match(degraded.stdout, / unreachable .* does not respond.*is degraded/s);
});
