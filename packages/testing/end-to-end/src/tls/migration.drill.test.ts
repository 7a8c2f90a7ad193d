import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { extendedKeyUsage, Pki, pairOf, writeCaseFiles } from "@kvorum/net/testing";
import {
  type ClusterMember,
  clusterPrograms,
  findProgram,
  skipWithout,
  skipWithoutPrograms,
} from "@kvorum/testkit";
import { runProgram } from "./run-program.ts";
import { startTlsCluster } from "./tls-cluster.ts";

const skip = skipWithout("etcdctl") || skipWithoutPrograms(["go", "kvorum"]);
const WRITES_PER_STEP = 30;

test("a Go cluster with an intermediate-only CA file migrates one member at a time under load", {
  skip,
}, async (t) => {
  const pki = new Pki("migration");
  const issuer = pki.intermediate(pki.root());
  const local = pairOf(pki.leaf(issuer, {}, extendedKeyUsage("server", "client")));
  const { caFile, certFile, keyFile } = writeCaseFiles(t, { ca: issuer.pem, local });
  const flags = ["--", "--peer-"].flatMap((prefix) => [
    `${prefix}cert-file=${certFile}`,
    `${prefix}key-file=${keyFile}`,
    `${prefix}trusted-ca-file=${caFile}`,
    `${prefix}client-cert-auth`,
  ]);
  const programs = clusterPrograms(["go", "go", "go"]);
  const members = await startTlsCluster(t, { programs, flags: () => flags });

  const acknowledged: string[] = [];
  const stop = new AbortController();
  t.after(() => stop.abort());
  const write = async (member: ClusterMember): Promise<void> => {
    for (let i = 0; !stop.signal.aborted; i++) {
      const key = `${member.name}/${i}`;
      try {
        const client = await member.control();
        await client.invoke("KV/Put", { key: Buffer.from(key), value: Buffer.from("v") });
        acknowledged.push(key);
      } catch {
        // The member is restarting or has no leader. This write may or may not be applied.
        await sleep(20);
      }
    }
  };
  const writers = members.map(({ member }) => write(member));
  const everyMemberAcknowledgesWrites = async (): Promise<void> => {
    const from = acknowledged.length;
    const isBehind = ({ member }: (typeof members)[number]): boolean =>
      acknowledged.slice(from).filter((key) => key.startsWith(member.name)).length <
      WRITES_PER_STEP;
    while (members.some(isBehind)) await sleep(20, null, { signal: t.signal });
  };

  await everyMemberAcknowledgesWrites();
  for (const { member } of members) {
    await member.stop();
    member.command = clusterPrograms(["kvorum"])[0]!;
    member.launch();
    await member.serving();
    await everyMemberAcknowledgesWrites();
  }
  stop.abort();
  await Promise.all(writers);

  for (const { secureUrl } of members) {
    const { code, stdout, stderr } = await runProgram([
      findProgram("etcdctl")!,
      `--endpoints=${secureUrl}`,
      "--dial-timeout=15s",
      "--command-timeout=15s",
      `--cacert=${caFile}`,
      `--cert=${certFile}`,
      `--key=${keyFile}`,
      "get",
      "--prefix",
      "--keys-only",
      "m",
    ]);
    assert.equal(code, 0, stderr);
    const stored = new Set(stdout.split("\n"));
    assert.deepEqual(
      acknowledged.filter((key) => !stored.has(key)),
      [],
    );
  }
});
