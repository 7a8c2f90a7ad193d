import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { createSecureContext } from "node:tls";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { leafCertificate, matchesHost } from "@kvorum/net";
import { repositoryRoot } from "@kvorum/testkit";
import { parse } from "yaml";
import { Workspace } from "../testing/workspace.ts";

const MEMBERS = ["root=10.0.1.10", "no=[fd00::0011]", "1e3=DB3.example.com."];

test("init writes members whose certificates pass the check and name no user", async () => {
  using space = new Workspace();
  await space.init(...MEMBERS, "--san", "lb.example.com,*.etcd.example.com");
  for (const name of ["root", "no", "1e3"]) {
    const { exit, stdout } = await space.run(["cert", "check", space.path(name)]);
    assert.equal(exit, 0, stdout);
    assert.equal(parse(space.read(`${name}/etcd.conf.yml`), { version: "1.1" }).name, name);
    const server = leafCertificate(space.read(`${name}/server.crt`));
    const peer = leafCertificate(space.read(`${name}/peer.crt`));
    assert.deepEqual([server.commonName, peer.commonName], ["", ""]);
    assert.notEqual(server.issuer, peer.issuer);
    assert.ok(matchesHost(server, "x.etcd.example.com") && !matchesHost(peer, "lb.example.com"));
  }
  assert.equal(
    parse(space.read("no/etcd.conf.yml"))["initial-cluster"],
    "root=https://10.0.1.10:2380,no=https://[fd00::11]:2380,1e3=https://db3.example.com:2380",
  );
});

test("only certificates are public, and no secret of the administrator is copied", async () => {
  using space = new Workspace();
  await space.init(...MEMBERS, "--kubernetes");
  const files = [...space.snapshot()];
  for (const [path] of files) {
    assert.equal(statSync(path).mode & 0o777, path.endsWith(".crt") ? 0o644 : 0o600, path);
  }
  for (const name of ["ca/ca.key", "ca/peer-ca.key", "admin/root.key", "admin/root-password"]) {
    assert.equal(files.filter(([, text]) => text.includes(space.read(name))).length, 1, name);
  }
});

test("the administrator's env and PKCS #12 files load", async () => {
  using space = new Workspace();
  await space.init("--local", "a");
  const script = '. "$0"; printf "%s %s" "$ETCDCTL_ENDPOINTS" "$ETCDCTL_KEY"';
  assert.equal(
    execFileSync("sh", ["-c", script, space.path("admin/env")], { encoding: "utf8" }),
    `https://127.0.0.1:12379 ${space.path("admin/root.key")}`,
  );
  const pfx = readFileSync(space.path("admin/root.p12"));
  createSecureContext({ pfx, passphrase: space.read("admin/root.p12.password").trim() });
  assert.throws(() => createSecureContext({ pfx, passphrase: "wrong" }), /mac verify failure/);
});

test("init rejects bad input and writes nothing", async () => {
  using space = new Workspace();
  for (const [words, message] of [
    ["a", /"a" has no address/],
    ["../a=10.0.0.1", /invalid name/],
    ["=10.0.0.1", /invalid name ""/],
    ["Admin=10.0.0.1", /reserved/],
    ["a=10.0.0.256", /neither an IP address/],
    ["a=$(id)", /neither an IP address/],
    ["a=0.0.0.0", /cannot connect/],
    ["a=https://db:2380", /without a scheme or port/],
    ["a=db1,b=db2", /spaces, not commas/],
    ["a=db1 A=db2", /already has a member named a/],
    ["a=fd00::1 b=FD00:0::1", /a already has the address fd00::1/],
    ["a=localhost b=db2", /cannot reach each other/],
    ["--local a=db1", /takes only a name/],
    ["--local a b --port 65530", /the port of b must be/],
    ["a=db1 --days 0", /--days must be/],
    ["a=db1 --backup-url s3://id:secret@bucket", /^Error: --backup-url must be (?!.*secret)/],
    ["a=db1 --backup-url file:///a%0Ab", /--backup-url must be/],
    ["a=db1 --listen db1", /not an IP address/],
    ["a=db1 --listen b=10.0.0.1", /names no new member/],
    ["--local a --listen 0.0.0.0", /does not apply/],
    ["--remove a", /has no cluster.json/],
    ["--days 5", /missing argument/],
    ["a=db1 --replace a", /--replace needs the cluster's directory/],
  ] as const) {
    await space.rejects(["init", "--out", space.out, ...words.split(" ")], message);
  }
});

test("init uses an empty directory, and never overwrites files", async () => {
  using space = new Workspace();
  mkdirSync(space.out);
  await space.init(...MEMBERS);
  await space.rejects(["init", "--out", space.out, ...MEMBERS], /add --replace root/);
  await space.rejects(["init", "--out", space.path("ca"), "a=db1"], /never overwritten/);
  writeFileSync(space.path("b"), "notes");
  await space.rejects(["init", "--out", space.out, "a=db1", "b=db2"], /never overwritten/);
  writeFileSync(space.path("cluster.json"), '{"id": "x"}');
  await space.rejects(
    ["init", "--out", space.out, "a=db1"],
    /cluster.json is invalid: "backupUrl"/,
  );
});

test("an interrupted init leaves no files", async () => {
  using space = new Workspace();
  const terminal = new ScriptedTerminal({});
  terminal.onInterrupt = (callback) => {
    queueMicrotask(() => callback("SIGINT"));
    return () => {};
  };
  const { stderr } = await space.run(["init", "--out", space.out, ...MEMBERS], terminal);
  assert.equal(stderr, "Error: interrupted\n");
  assert.equal(space.snapshot().size, 0);
});

test("a later member joins with the cluster's options, and a replaced one keeps its keys", async () => {
  using space = new Workspace();
  await space.init("a=db1", "b=db2", "c=db3", "--kubernetes", "--backup-url", "s3://bucket/etcd");
  const oldKey = space.read("c/peer.key");
  await space.init("c=db4", "--replace", "c");
  const config = parse(space.read("c/etcd.conf.yml"));
  assert.equal(config.join, "https://db1:2379,https://db2:2379");
  assert.equal(config["join-replace"], "c");
  assert.equal(config["backup-url"], "s3://bucket/etcd");
  assert.ok(!("initial-cluster" in config) && !("auto-compaction-retention" in config));
  assert.equal(space.read("replaced/c-1/peer.key"), oldKey);
  assert.match(space.read("admin/env"), /db2:2379,https:\/\/db4:2379\n/);
  const { stderr } = await space.run(["init", "--out", space.out, "d=db5"]);
  assert.match(
    stderr,
    /^.* already has a cluster \(a, b, c\).*\nWarning: 4 members tolerate no more/,
  );
});

test("a member dials from its address only if it listens there", async () => {
  using space = new Workspace();
  await space.init("a=10.0.1.10", "b=203.0.113.2", "c=db3", "--listen", "b=10.0.1.11");
  await space.init("d=203.0.113.4", "--listen", "0.0.0.0");
  const configs = ["a", "b", "c", "d"].map((name) => parse(space.read(`${name}/etcd.conf.yml`)));
  assert.deepEqual(
    configs.map((config) => [config["listen-peer-urls"], config["feature-gates"]]),
    [
      ["https://10.0.1.10:2380", "SetMemberLocalAddr=true"],
      ["https://10.0.1.11:2380", undefined],
      ["https://0.0.0.0:2380", undefined],
      ["https://0.0.0.0:2380", undefined],
    ],
  );
  assert.equal(configs[1]["initial-advertise-peer-urls"], "https://203.0.113.2:2380");
  const peer = leafCertificate(space.read("b/peer.crt"));
  assert.ok(matchesHost(peer, "203.0.113.2") && matchesHost(peer, "10.0.1.11"));
});

test("the steps name the ports, do not block, and bring the release's unit", async () => {
  using space = new Workspace();
  const steps = await space.init(...MEMBERS, "--port", "4000");
  assert.match(steps[0]!.text, /4001 for the other members, and 4000/);
  assert.match(
    steps.flatMap(({ commands }) => commands).join(),
    /sudo\) systemctl enable --now --no-block/,
  );
  assert.match(steps.at(-1)!.text, /checklist.*--set backup-url/s);
  const unit = readFileSync(`${repositoryRoot}/deploy/archive/etcd.service`, "utf8");
  assert.equal(space.read("no/etcd.service"), unit);
});

test("install.sh also installs the files that were added to the folder", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  writeFileSync(space.path("a/my list.crl"), "revoked");
  for (const directory of ["bin", "etc/default", "etc/systemd/system"]) {
    mkdirSync(space.outside(directory), { recursive: true });
  }
  for (const name of ["kvorum", "etcd", "id", "systemctl"]) {
    writeFileSync(space.outside(`bin/${name}`), "#!/bin/sh\n", { mode: 0o755 });
  }
  // The script runs in the member's folder, two levels below the stand-in for the root directory.
  const script = space
    .read("a/install.sh")
    .replace(/\/etc\/|\/var\//g, "../..$&")
    .replaceAll("/usr/local/bin", "../../bin")
    .replaceAll("-o etcd", "");
  execFileSync("sh", ["-c", script, space.path("a/install.sh")]);
  const expected = readdirSync(space.path("a")).filter((name) => !/\.(sh|service)$/.test(name));
  assert.deepEqual(readdirSync(space.outside("etc/etcd")).sort(), expected.sort());
});

test("--remove undoes a second init", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  const state = () => ["cluster.json", "admin/env"].map((name) => space.read(name));
  const before = state();
  await space.init("b=db2", "c=db3");
  const remove = (...words: string[]) => ["init", "--out", space.out, "--remove", ...words];
  await space.rejects(remove("b,x"), /no member is named "x"/);
  await space.rejects(remove("a,b,c"), /at least one member/);
  await space.rejects(remove("b", "c"), /separated by commas/);
  const [removal] = await space.steps(...remove("b,c"));
  assert.match(removal!.text, /even if it never started/);
  assert.match(removal!.commands.join("\n"), /user delete join-b.*user delete join-c/s);
  assert.deepEqual(state(), before);
  await space.init("b=db2");
});
