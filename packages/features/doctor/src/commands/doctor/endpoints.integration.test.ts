import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts, until } from "@kvorum/base/testing";
import { kvorumServer, MemberProcess, withCluster } from "@kvorum/testkit";
import { doctor } from "../../testing/doctor.ts";

const metricsUrl = async () => `http://127.0.0.1:${(await freePorts(1))[0]}`;

test("a metrics URL is a finding, because it serves no alarms", async () => {
  const url = await metricsUrl();
  const flags = [`--listen-metrics-urls=${url}`];
  await using member = await MemberProcess.start({ command: kvorumServer()!, flags });
  const summaries = async (endpoints: string) =>
    (await doctor(endpoints, "--command-timeout=5s")).findings
      .filter(({ check }) => check === "availability")
      .map(({ summary }) => summary);
  assert.match((await summaries(url)).join(), /^Doctor can read only the metrics of /);
  assert.deepEqual(await summaries(member.clientUrl), []);
});

test("a restarted member without a quorum is not reported as stopped", async () => {
  await withCluster({ programs: [kvorumServer()!, kvorumServer()!] }, async ({ members }) => {
    const survivor = members[0]!;
    await Promise.all(members.map((member) => member.kill()));
    const url = await metricsUrl();
    survivor.flags = [...survivor.flags, `--listen-metrics-urls=${url}`];
    survivor.launch();
    await until(() =>
      fetch(`${url}/metrics`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    const { findings } = await doctor(
      survivor.clientUrl,
      "--command-timeout=1s",
      "--dial-timeout=1s",
    );
    assert.match(findings[0]!.cause, /waits for a quorum/);
  });
});
