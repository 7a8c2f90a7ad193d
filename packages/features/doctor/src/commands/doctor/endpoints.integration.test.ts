import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { boundToThisProcess, freePorts, until } from "@kvorum/base/testing";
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

test("a gRPC proxy is a finding, and is not counted as a member", async () => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  const [address, advertised] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const [program, ...args] = boundToThisProcess([
    ...kvorumServer()!.argv,
    ...["grpc-proxy", "start", `--endpoints=${member.clientUrl}`, `--listen-addr=${address}`],
    `--advertise-client-url=${advertised}`,
  ]);
  using _proxy = spawn(program, args, { stdio: "ignore" });
  await until(() =>
    fetch(`http://${address}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const summaries = async (endpoints: string) =>
    (await doctor(endpoints)).findings
      .filter(({ check }) => ["availability", "identity", "membership"].includes(check))
      .map(({ summary }) => summary);
  assert.deepEqual(await summaries(address!), ["A gRPC proxy hides the members"]);
  assert.deepEqual(await summaries(`${address},${member.clientUrl}`), []);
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
