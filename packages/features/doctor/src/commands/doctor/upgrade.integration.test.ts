import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  buildRelease,
  kvorumServer,
  MemberProcess,
  repositoryRoot,
  skipWithoutRelease,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { connect, doctor } from "../../testing/doctor.ts";

/** The release whose upgrade steps doctor knows. */
const OLDER = { version: "0.13.0", commit: "b4620df7" };

async function check(url: string, ...flags: string[]) {
  const { findings, checks } = await doctor(url, "--upgrade", ...flags);
  const found = findings.filter((finding) => finding.check === "upgrade");
  for (const { commands } of found) execSync(commands[0]!, { cwd: repositoryRoot });
  const { status } = checks.find(({ id }) => id === "upgrade")!;
  return { status, signs: found.map(({ evidence }) => evidence.split(" on ")[0]) };
}

test("--upgrade reports the steps that apply to a member of 0.13.0", {
  skip: skipWithoutRelease(OLDER),
}, async (t) => {
  using directory = TemporaryDirectory.create({ name: "upgrade" });
  const command = (await buildRelease(OLDER)).server;
  await using plain = await MemberProcess.start({ command });
  assert.deepEqual(await check(plain.clientUrl), { status: "ok", signs: [] });

  await using member = await MemberProcess.start({
    command,
    flags: [
      "--client-cert-auth",
      "--enable-catalog",
      `--audit-log-path=${join(directory.path, "audit.log")}`,
    ],
  });
  await fetch(`${member.clientUrl}/v2/keys/k?value=v`, { method: "PUT" });
  const { auth } = connect(t, member.clientUrl);
  await auth.addUser("root", "p");
  await auth.grantRole("root", "root");
  await auth.enable();
  assert.deepEqual(await check(member.clientUrl, "--user=root:p"), {
    status: "warning",
    signs: [
      "--client-cert-auth",
      "Authentication",
      "The audit feature",
      "v2 data",
      "The catalog feature",
    ],
  });
});

test("--upgrade says that it cannot read a member's configuration file", {
  skip: skipWithoutRelease(OLDER),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "upgrade" });
  await using member = await MemberProcess.prepare({ command: (await buildRelease(OLDER)).server });
  const file = join(directory.path, "etcd.yml");
  const settings = {
    "data-dir": member.dataDirectory,
    "listen-client-urls": member.clientUrl,
    "advertise-client-urls": member.clientUrl,
    "listen-peer-urls": member.peerUrl,
  };
  writeFileSync(file, JSON.stringify(settings));
  member.flags = [`--config-file=${file}`];
  await member.start();
  assert.equal((await check(member.clientUrl)).signs[0], "--config-file");
});

test("--upgrade does not check a member of this release", async () => {
  await using member = await MemberProcess.start({
    command: kvorumServer()!,
    flags: ["--enable-catalog"],
  });
  assert.deepEqual(await check(member.clientUrl), { status: "not checked", signs: [] });
});
