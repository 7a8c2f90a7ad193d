import assert from "node:assert/strict";
import { execFileSync, execSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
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
import { doctor } from "../../testing/doctor.ts";

async function check(url: string, ...flags: string[]) {
  const { findings, checks } = await doctor(url, "--upgrade", ...flags);
  const found = findings.filter((finding) => finding.check === "upgrade");
  for (const { commands } of found) execSync(commands[0]!, { cwd: repositoryRoot });
  const { status } = checks.find(({ id }) => id === "upgrade")!;
  return { status, signs: found.map(({ evidence }) => evidence.split(" on ")[0]) };
}

test("--upgrade reports the steps that apply to a member of 0.14.0", {
  skip: skipWithoutRelease(),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "upgrade" });
  const { root, server: command } = await buildRelease();
  await using plain = await MemberProcess.start({ command });
  assert.deepEqual(await check(plain.clientUrl), { status: "ok", signs: [] });

  const path = (name: string) => join(directory.path, name);
  const { privateKey } = generateKeyPairSync("ed25519");
  writeFileSync(path("jwt.pem"), privateKey.export({ type: "pkcs8", format: "pem" }));
  await using member = await MemberProcess.start({
    command,
    flags: [
      `--auth-token=jwt,priv-key=${path("jwt.pem")},sign-method=EdDSA`,
      "--auth-token-ttl=60",
      `--audit-log-path=${path("audit.log")}`,
    ],
  });
  writeFileSync(path("schema.json"), '{"type":"object"}');
  const flags = [`--endpoints=${member.clientUrl}`, "--dial-timeout=60s", "--command-timeout=60s"];
  execFileSync(join(root, "bin/kvorum"), ["schema", "set", "a/", path("schema.json"), ...flags]);
  const put = (route: string, body = "") =>
    fetch(`${member.clientUrl}/v2/auth/${route}`, { method: "PUT", body });
  await put("users/root", '{"user":"root","password":"p"}');
  await put("enable");
  assert.deepEqual(await check(member.clientUrl), {
    status: "warning",
    signs: ["--auth-token-ttl", "v2 authentication", "The audit log", "Schemas"],
  });
});

test("--upgrade says that it cannot read a member's configuration file", {
  skip: skipWithoutRelease(),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "upgrade" });
  await using member = await MemberProcess.prepare({ command: (await buildRelease()).server });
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
    flags: ["--auth-token-ttl=60"],
  });
  assert.deepEqual(await check(member.clientUrl), { status: "not checked", signs: [] });
});
