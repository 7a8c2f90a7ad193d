import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { Workspace } from "../testing/workspace.ts";

const HOSTS = ["a=10.0.0.1", "b=10.0.0.2"];
const sets = (...items: string[]) => items.flatMap((item) => ["--set", item]);
const configOf = (space: Workspace, name: string) => parse(space.read(`${name}/etcd.conf.yml`));
const append = (space: Workspace, name: string, lines: string) =>
  appendFileSync(space.path(`${name}/etcd.conf.yml`), `${lines}\n`);

test("the gateway trusts certificates in a new cluster, but not in one from an older release", async () => {
  using space = new Workspace();
  await space.init(...HOSTS);
  await space.init("c=10.0.0.3");
  assert.equal(configOf(space, "c")["grpc-gateway-cert-auth"], true);
  for (const name of ["cluster.json", "a/etcd.conf.yml", "b/etcd.conf.yml", "c/etcd.conf.yml"])
    writeFileSync(space.path(name), space.read(name).replace(/.*gateway-?cert-?auth.*\n/i, ""));
  await space.init("d=10.0.0.4", ...sets("enable-catalog"));
  for (const name of ["a", "d"])
    assert.equal(configOf(space, name)["grpc-gateway-cert-auth"], undefined);
});

test("current and later members get a setting, until it is unset", async () => {
  using space = new Workspace();
  await space.init(
    ...HOSTS,
    ...sets(
      "enable-catalog",
      "dns-domain=x.test",
      "dns-domain=y.test",
      "listen-dns-urls=dns://{address}:8600,dns://127.0.0.1:8600",
      "auto-compaction-retention=1",
    ),
  );
  await space.init(...sets("audit-log-path=audit.log", "feature-gates=CompactHashCheck=true"));
  await space.init("c=10.0.0.3", "--replace", "b");
  for (const [name, address] of [
    ["a", "10.0.0.1"],
    ["c", "10.0.0.3"],
  ] as const) {
    assert.partialDeepStrictEqual(configOf(space, name), {
      "enable-catalog": true,
      "dns-domain": "x.test,y.test",
      "listen-dns-urls": `dns://${address}:8600,dns://127.0.0.1:8600`,
      "auto-compaction-retention": "1",
      "audit-log-path": "/var/lib/etcd/audit.log",
      "feature-gates": "SetMemberLocalAddr=true,CompactHashCheck=true",
    });
  }
  await space.init("--unset", "audit-log-path,auto-compaction-retention,feature-gates");
  await space.init("d=10.0.0.4");
  for (const config of ["a", "d"].map((name) => configOf(space, name))) {
    assert.equal(config["audit-log-path"], undefined);
    assert.equal(config["auto-compaction-retention"], "8h");
    assert.equal(config["feature-gates"], "SetMemberLocalAddr=true");
  }
});

test("local members share no port and no log file", async () => {
  using space = new Workspace();
  await space.init(
    "--local",
    "a",
    "b",
    ...sets(
      "listen-dns-urls=dns://127.0.0.1:8600",
      "audit-log-path=/logs/audit.log",
      "log-outputs=stderr,member.log",
    ),
  );
  await space.init("c");
  assert.equal(configOf(space, "a")["audit-log-path"], "/logs/audit.log");
  assert.partialDeepStrictEqual(configOf(space, "c"), {
    "listen-dns-urls": "dns://127.0.0.1:8620",
    "audit-log-path": "/logs/c-audit.log",
    "log-outputs": `stderr,${space.path("c/member.log")}`,
  });
});

test("a setting that a member would reject changes nothing", async () => {
  using space = new Workspace();
  const cases = [
    ["audit-log-pth=x", /did you mean audit-log-path/],
    ["enable-catalog=maybe", /invalid value/],
    ["audit-log-path", /write FLAG=VALUE/],
    ["audit-mode=strict", /requires --audit-log-path/],
    ["election-timeout=100", /at least/],
    ["log-level=loud", /loud/],
    ["name=x", /for each member/],
    ["client-cert-auth=false", /for each member/],
    ["limits-file=missing.yaml", /no such file/],
    ["backup-url=s3://id:secret@bucket", /^Error: --backup-url must be (?!.*secret)/],
  ] as const;
  const init = ["init", "--out", space.out];
  await space.rejects([...init, ...HOSTS, ...sets(cases[3][0])], cases[3][1]);
  await space.init(...HOSTS);
  for (const [item, message] of cases) await space.rejects([...init, ...sets(item)], message);
  await space.rejects([...init, "--unset", "enable-catalg"], /did you mean enable-catalog/);
});

test("a file that a setting names reaches every folder", async () => {
  using space = new Workspace();
  writeFileSync(space.outside("limits.yaml"), "first");
  const setting = sets(`limits-file=${relative(".", space.outside("limits.yaml"))}`);
  await space.init(...HOSTS, ...setting);
  writeFileSync(space.path("a/limits.yaml"), "second");
  await space.rejects(["init", "--out", space.out, "c=10.0.0.3"], /different versions of limits/);
  writeFileSync(space.outside("limits.yaml"), "third");
  await space.init(...setting);
  await space.init("c=10.0.0.3");
  for (const name of ["a", "b", "c"]) {
    assert.equal(configOf(space, name)["limits-file"], "/etc/etcd/limits.yaml");
    assert.equal(space.read(`${name}/limits.yaml`), "third");
  }
});

test("edits in the folders of a 0.13.0 directory are carried over", async () => {
  using space = new Workspace();
  await space.init(...HOSTS);
  const { settings: _, ...released } = JSON.parse(space.read("cluster.json"));
  writeFileSync(space.path("cluster.json"), JSON.stringify(released));
  for (const [name, address] of HOSTS.map((host) => host.split("=") as [string, string])) {
    const text = space
      .read(`${name}/etcd.conf.yml`)
      .replace("enable-plain-api: true", "")
      .replace("peer-transport-security:", "$&\n  allowed-cn: [peer]");
    writeFileSync(space.path(`${name}/etcd.conf.yml`), text);
    writeFileSync(space.path(`${name}/ca.crl`), "revoked");
    append(space, name, `client-crl-file: /etc/etcd/ca.crl\nauto-compaction-retention: 1h`);
    append(
      space,
      name,
      `listen-dns-urls: dns://${address}:53\nbackup-url: file:///backups/${name}`,
    );
  }
  await space.init("c=10.0.0.3", "--replace", "a");
  const config = configOf(space, "c");
  assert.partialDeepStrictEqual(config, {
    "client-crl-file": "/etc/etcd/ca.crl",
    "auto-compaction-retention": "1h",
    "listen-dns-urls": "dns://10.0.0.3:53",
    "backup-url": "file:///backups/c",
    "peer-transport-security": { "allowed-cn": ["peer"], "client-cert-auth": true },
  });
  assert.equal(config["enable-plain-api"], undefined);
  assert.equal(space.read("c/ca.crl"), "revoked");
  assert.match(space.read("c/install.sh"), /ReadWritePaths="\/backups\/c"/);
});

test("init asks for a decision if the folders disagree", async () => {
  using space = new Workspace();
  await space.init(...HOSTS);
  append(space, "a", "audit-log-path: /secret/audit.log\nlog-level: debug");
  await space.rejects(
    ["init", "--out", space.out, "c=10.0.0.3"],
    /\n {2}audit-log-path: edited for a\n {2}log-level: edited for a\n/,
  );
  await space.init("c=10.0.0.3", "--per-member", "log-level", ...sets("audit-log-path=-"));
  assert.deepEqual(
    ["a", "b", "c"]
      .map((name) => configOf(space, name))
      .map((one) => [one["audit-log-path"], one["log-level"]]),
    [
      ["-", "debug"],
      ["-", undefined],
      ["-", undefined],
    ],
  );
});

test("install-settings.sh keeps the edits on the host, and makes the log writable", async () => {
  using space = new Workspace();
  await space.init("a=10.0.0.1", ...sets("enable-catalog"));
  const before = parse(space.read("a/etcd.conf.yml"));
  for (const directory of ["bin", "etc/etcd"])
    mkdirSync(space.outside(directory), { recursive: true });
  const installed = space.outside("etc/etcd/etcd.conf.yml");
  writeFileSync(installed, `${space.read("a/etcd.conf.yml")}log-level: warn\ncors:\n- "*"\n`);
  for (const name of ["systemctl", "runuser"]) {
    writeFileSync(space.outside(`bin/${name}`), '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
  }
  await space.init(
    "--unset",
    "enable-catalog",
    ...sets("cors=https://x.test", "audit-log-path=/var/log/etcd/audit.log"),
  );
  // The script runs in the member's folder, two levels below the stand-in for the root directory.
  const script = space
    .read("a/install-settings.sh")
    .replace(/(?<=[ =])\/(etc|var)\//g, "../..$&")
    .replace("PATH=$PATH", "PATH=../../bin:$PATH")
    .replaceAll("-o etcd", "");
  const printed = execFileSync("sh", ["-c", script, space.path("a/script")], { encoding: "utf8" });
  assert.match(printed, /daemon-reload\ntry-restart etcd\n$/);
  delete before["enable-catalog"];
  assert.deepEqual(parse(readFileSync(installed, "utf8")), {
    ...before,
    "log-level": "warn",
    cors: "https://x.test",
    "audit-log-path": "/var/log/etcd/audit.log",
  });
  assert.match(
    readFileSync(space.outside("etc/systemd/system/etcd.service.d/audit.conf"), "utf8"),
    /ReadWritePaths="\/var\/log\/etcd"/,
  );
});
