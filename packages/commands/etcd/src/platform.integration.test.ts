/**
 * Tests the commands on unsupported platforms: without /proc, under seccomp, and with native addons that do not
 * load.
 */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  freePorts,
  MemberProcess,
  PeerProcess,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";

/** Arguments of `unshare` that run a command with /proc and /sys hidden in a private mount namespace. */
const WITHOUT_PROC = [
  "--mount",
  "--propagation",
  "private",
  "sh",
  "-c",
  'mount -t tmpfs none /proc && mount -t tmpfs none /sys && exec "$0" "$@"',
] as const;

const skip =
  skipWithout("unshare") ||
  (spawnSync("unshare", [...WITHOUT_PROC, "true"]).status === 0
    ? false
    : "mount namespaces are not permitted here");

function bin(command: string): string {
  return join(repositoryRoot, "bin", command);
}

function temporaryPath(t: TestContext): string {
  const directory = TemporaryDirectory.create({ name: "platform" });
  t.after(() => directory.remove());
  return directory.path;
}

async function memberFlags(t: TestContext): Promise<{ client: string; flags: string[] }> {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    "--data-dir",
    join(temporaryPath(t), "data"),
    "--listen-client-urls",
    client!,
    "--advertise-client-urls",
    client!,
    "--listen-peer-urls",
    peer!,
    "--initial-advertise-peer-urls",
    peer!,
    "--initial-cluster",
    `default=${peer}`,
  ];
  return { client: client!, flags };
}

function runWithoutProc(command: string, args: readonly string[]) {
  return spawnSync("unshare", [...WITHOUT_PROC, bin(command), ...args], {
    encoding: "utf8",
    timeout: 60_000,
  });
}

test("a member, etcdctl and etcdutl work without /proc and /sys", { skip }, async (t) => {
  const { client, flags } = await memberFlags(t);
  const member = spawn("unshare", [...WITHOUT_PROC, bin("etcd"), ...flags]);
  t.after(() => member.kill("SIGKILL"));
  const closed = once(member, "close");
  let log = "";
  await new Promise<void>((resolve, reject) => {
    member.stderr.on("data", (text) => {
      log += String(text);
      if (log.includes("ready to serve client requests")) resolve();
    });
    member.on("close", () => reject(new Error(`the member exited:\n${log}`)));
  });
  const etcdctl = (...args: string[]): string => {
    const result = runWithoutProc("etcdctl", [
      "--endpoints",
      client,
      "--command-timeout=30s",
      ...args,
    ]);
    assert.equal(result.status, 0, result.stderr);
    return result.stdout;
  };
  assert.equal(etcdctl("put", "key", "value"), "OK\n");
  assert.equal(etcdctl("get", "key"), "key\nvalue\n");

  const metrics = await (await fetch(`${client}/metrics`)).text();
  assert.match(metrics, /^etcd_server_has_leader 1$/m);
  assert.match(metrics, /^nodejs_heap_size_used_bytes [1-9]/m);
  assert.doesNotMatch(metrics, /^process_resident_memory_bytes /m);
  assert.match(await (await fetch(`${client}/debug/vars`)).text(), /"HeapAlloc":[1-9]/);

  member.kill("SIGTERM");
  assert.deepEqual(await closed, [null, "SIGTERM"]);
  assert.doesNotMatch(log, /"level":"(error|fatal)"/);
  assert.match(log, /raft\.node: \w+ elected leader \w+ at term \d+/);
  const defrag = runWithoutProc("etcdutl", ["defrag", ...flags.slice(0, 2)]);
  assert.equal(defrag.status, 0, defrag.stderr);
});

test("--memory-mlock without /proc fails and reports the cause", { skip }, async (t) => {
  const { flags } = await memberFlags(t);
  const { status, stderr } = runWithoutProc("etcd", [...flags, "--memory-mlock"]);
  assert.equal(status, 1);
  assert.match(stderr, /"fatal".*--memory-mlock: mlock: \/proc must be mounted/);
});

/**
 * Runs a command in which every addon whose path contains `addon` fails to load, as it would with
 * an unsupported C library.
 */
function runWithBrokenAddon(t: TestContext, addon: string, [command, ...args]: readonly string[]) {
  const directory = temporaryPath(t);
  const preloaded = join(directory, "preloaded.cjs");
  writeFileSync(
    preloaded,
    `const { dlopen } = process;
    process.dlopen = (...args) => {
      if (!args[1].includes(${JSON.stringify(addon)})) return dlopen(...args);
      const error = new Error("Error loading shared library ld-linux.so.2\\n(needed by the addon)");
      throw Object.assign(error, { code: "ERR_DLOPEN_FAILED" });
    };`,
  );
  return spawnSync(bin(command!), args, {
    cwd: directory,
    encoding: "utf8",
    env: { ...process.env, NODE_OPTIONS: `--require=${preloaded}` },
    timeout: 60_000,
  });
}

for (const [addon, ...words] of [
  ["lmdb", "etcd", "--version"],
  ["fs-native-extensions", "etcd", "--version"],
  [".node", "etcdutl", "snapshot", "status", "backup.db"],
  [".node", "etcdctl", "snapshot", "status", "backup.db"],
  [".node", "etcdctl", "backup", "--data-dir", "data", "--backup-dir", "backup"],
] as const) {
  test(`${words.join(" ")} prints one line if ${addon} cannot be loaded`, (t) => {
    const { status, stderr } = runWithBrokenAddon(t, addon, words);
    const line = `^${words[0]}: needs Linux with glibc 2\\.34 or later, macOS or Windows \\(cannot load .+\\)\\n$`;
    assert.match(stderr, new RegExp(line));
    assert.equal(status, 1);
  });
}

test("snapshot restore says that it needs Node.js on Deno, before it reads the snapshot", (t) => {
  const cwd = temporaryPath(t);
  writeFileSync(join(cwd, "deno.cjs"), `process.versions.deno = "2.9.6";`);
  const args = ["--require=./deno.cjs", bin("etcdutl"), "snapshot", "restore", "missing.db"];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd, encoding: "utf8" });
  assert.match(stderr, /^Error: this command needs Node\.js, .*Deno\n$/);
  assert.equal(status, 1);
});

test("the test server loads neither lmdb nor the file lock addon", () => {
  const program = `require("kvorum/testing").startEtcd().then(async (server) => {
    await server.client().put("key", "x".repeat(1000));
    await server.stop();
    console.log(Object.keys(require.cache).filter((path) => path.endsWith(".node")).join(), "stopped");
  })`;
  const options = { cwd: repositoryRoot, encoding: "utf8" } as const;
  const { stdout, stderr } = spawnSync(process.execPath, ["-e", program], options);
  assert.match(stdout, /stopped/, stderr);
  assert.doesNotMatch(stdout, /lmdb|fs-native-extensions/);
});

/** Makes the host look like Alpine. The glibc build of an addon stands in for its musl build. */
const AS_ALPINE = `
const fs = require("node:fs"), { existsSync } = fs, { dlopen } = process;
fs.existsSync = (path) => path === "/etc/alpine-release" || existsSync(path);
process.dlopen = (module, path) => dlopen(module, path.replace(".musl.", ".glibc."));`;

test("a member on simulated Alpine locks its data directory", {
  skip: process.platform !== "linux" && "needs Linux",
}, async (t) => {
  const preloaded = join(temporaryPath(t), "alpine.cjs");
  writeFileSync(preloaded, AS_ALPINE);
  const argv = [process.execPath, "--require", preloaded, bin("etcd")] as const;
  await using member = await MemberProcess.start({
    command: { label: "alpine", argv, isKvorum: true },
  });
  const args = ["defrag", "--data-dir", member.dataDirectory, "--timeout=1ms"];
  assert.match(spawnSync(bin("etcdutl"), args, { encoding: "utf8" }).stderr, /is locked/);
});

test("musl provides every C function that the file lock addon imports", {
  skip: skipWithout("musl-ldd"),
}, () => {
  const addon = `fs-native-extensions/prebuilds/linux-${process.arch}/fs-native-extensions.node`;
  const { stderr } = spawnSync("musl-ldd", [join(repositoryRoot, "node_modules", addon)], {
    encoding: "utf8",
  });
  // Node.js provides the symbols of Node-API and libuv.
  for (const line of stderr.trim().split("\n"))
    assert.match(line, /: (napi|uv)_\w+: symbol not found$/);
});

test("etcdctl starts without native addons", (t) => {
  const { status, stderr } = runWithBrokenAddon(t, ".node", ["etcdctl", "version"]);
  assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
});

/**
 * Runs a command under the x86-64 seccomp filter of a hardened systemd unit. Netlink sockets fail
 * (`RestrictAddressFamilies=`), and the calls in `@resources` kill the process.
 */
const HARDENED = `
import ctypes, os, struct, sys
LOAD, EQUALS, RETURN = 0x20, 0x15, 6
KILL, ALLOW, EAFNOSUPPORT = 0x80000000, 0x7FFF0000, 0x50000 | 97
SOCKET, AF_NETLINK = 41, 16
RESOURCES = [141, 142, 144, 160, 203, 237, 238, 251, 256, 279, 314]
rules = [(LOAD, 0, 0, 0)]
for call in RESOURCES: rules += [(EQUALS, 0, 1, call), (RETURN, 0, 0, KILL)]
rules += [(EQUALS, 0, 3, SOCKET), (LOAD, 0, 0, 16), (EQUALS, 0, 1, AF_NETLINK), (RETURN, 0, 0, EAFNOSUPPORT), (RETURN, 0, 0, ALLOW)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
NO_NEW_PRIVS, SET_SECCOMP, prctl = 38, 22, ctypes.CDLL(None).prctl
assert prctl(NO_NEW_PRIVS, 1, 0, 0, 0) == 0
assert prctl(SET_SECCOMP, 2, struct.pack("HP", len(rules), ctypes.addressof(code)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])`;

test("a member in a hardened unit serves, backs itself up and is named etcd", {
  skip:
    process.platform === "linux" && process.arch === "x64"
      ? skipWithout("python3")
      : "needs Linux on x86-64",
}, async (t) => {
  const { client, flags } = await memberFlags(t);
  // Without an advertised peer URL, the member looks up the address of the default route.
  const defaults = flags.slice(0, flags.indexOf("--initial-advertise-peer-urls"));
  const backup = `--backup-url=file://${temporaryPath(t)}`;
  const member = new PeerProcess("python3", ["-c", HARDENED, bin("etcd"), ...defaults, backup]);
  try {
    await member.eventually(async () => assert.ok((await fetch(`${client}/health`)).ok));
    const result = spawnSync(bin("kvorum"), ["backup", "now", "--endpoints", client], {
      encoding: "utf8",
    });
    assert.match(result.stdout, /^Archived/, result.stderr);
    assert.equal(readFileSync(`/proc/${member.pid}/comm`, "utf8"), "etcd\n");
    assert.ok(readFileSync(`/proc/${member.pid}/cmdline`, "utf8").split("\0").includes(backup));
  } finally {
    await member.stop("SIGTERM");
  }
});
