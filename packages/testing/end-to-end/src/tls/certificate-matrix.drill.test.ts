/**
 * Checks the recorded accept/reject results of the certificate matrix against the Go binaries on
 * PATH and against Kvorum's etcdctl.
 */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  assertVerdicts,
  type BuiltCase,
  buildMatrix,
  dialerAccepts,
  kvorumAccepts,
  listenerAccepts,
  type RemoteRole,
  writeCaseFiles,
} from "@kvorum/net/testing";
import { findProgram, freePorts, repositoryRoot, skipWithout } from "@kvorum/testkit";

const cases = buildMatrix();

/** Returns the recorded results for this version of a Go binary. */
function goVerdicts(
  argv: readonly [string, string],
  role: RemoteRole,
): (one: BuiltCase) => boolean {
  const { stdout } = spawnSync(argv[0], [argv[1]], { encoding: "utf8" });
  const is34 = /version: 3\.4\./i.test(stdout);
  return (one) => ((is34 ? one.acceptedBy34 : undefined) ?? one.accepted).includes(role);
}

function etcdctlAccepts(t: TestContext, program: string, one: BuiltCase): Promise<boolean> {
  return dialerAccepts(one, async (address, signal) => {
    const { caFile, certFile, keyFile } = writeCaseFiles(t, one.files);
    const flags = [
      `--endpoints=https://${address}`,
      "--dial-timeout=60s",
      "--command-timeout=60s",
      `--cacert=${caFile}`,
      `--cert=${certFile}`,
      `--key=${keyFile}`,
    ];
    const child = spawn(program, [...flags, "get", "key"], { stdio: "ignore" });
    signal.addEventListener("abort", () => child.kill("SIGKILL"));
    await once(child, "exit");
  });
}

/**
 * Starts a Go etcd member and resolves with its ports, or with null if it rejects the certificate
 * files.
 */
async function startGo(
  t: TestContext,
  files: Parameters<typeof writeCaseFiles>[1],
): Promise<{ readonly client: number; readonly peer: number } | null> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const [clientUrl, peerUrl] = [client, peer].map((port) => `https://127.0.0.1:${port}`);
  // Hooks run in the order of registration, so the member stops before its directory is removed.
  t.after(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  const { caFile, certFile, keyFile, crlFile } = writeCaseFiles(t, files);
  const flags = [
    `--data-dir=${caFile}.data`,
    "--heartbeat-interval=5",
    "--election-timeout=25",
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    `--client-crl-file=${crlFile}`,
    `--peer-crl-file=${crlFile}`,
    ...["--", "--peer-"].flatMap((prefix) => [
      `${prefix}cert-file=${certFile}`,
      `${prefix}key-file=${keyFile}`,
      `${prefix}trusted-ca-file=${caFile}`,
    ]),
  ];
  const child = spawn(findProgram("etcd")!, flags, { stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(child, "exit").then(() => null);
  let log = "";
  const ready = new Promise<{ client: number; peer: number }>((resolve) => {
    child.stderr.on("data", (chunk: Buffer) => {
      log += chunk.toString();
      if (log.includes("ready to serve client requests")) resolve({ client, peer });
    });
  });
  return await Promise.race([ready, exited]);
}

test("Go's listeners match the recorded results", { skip: skipWithout("etcd") }, async (t) => {
  const chains = cases.filter((one) => !one.isLayout).map((one) => one.files);
  const shared = await startGo(t, {
    ca: chains.map(({ ca }) => String(ca)).join(""),
    revoked: chains.flatMap(({ revoked = [] }) => revoked),
  });
  const members = new Map<BuiltCase, typeof shared>();
  for (const one of cases) members.set(one, one.isLayout ? await startGo(t, one.files) : shared);
  for (const role of ["client", "peer"] as const) {
    await assertVerdicts(cases, goVerdicts(["etcd", "--version"], role), async (one) => {
      const port = members.get(one)?.[role];
      return port !== undefined && (await listenerAccepts(port, one.files));
    });
  }
});

test("Go's etcdctl matches the recorded results", { skip: skipWithout("etcdctl") }, (t) =>
  assertVerdicts(cases, goVerdicts(["etcdctl", "version"], "server"), (one) =>
    etcdctlAccepts(t, findProgram("etcdctl")!, one),
  ),
);

test("Kvorum's etcdctl agrees with Go", (t) =>
  assertVerdicts(
    cases,
    (one) => kvorumAccepts(one, "server"),
    (one) => etcdctlAccepts(t, join(repositoryRoot, "bin/etcdctl"), one),
  ));
