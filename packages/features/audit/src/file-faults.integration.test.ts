/** The audit log's file under faults: other programs that move it, and full disks. */

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import nodeFs, * as fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { NodeFileSystem } from "@kvorum/storage";
import { freePorts, kvorumServer, TemporaryDirectory } from "@kvorum/testkit";
import { basic, enableAuth } from "@kvorum/testkit/features";
import { startAuditedMember } from "./testing/audited-member.ts";

const contains = (path: string, key: string) =>
  fs.existsSync(path) && fs.readFileSync(path, "utf8").includes(`"key":"${key}"`);

test("the log continues at its path after another program has renamed or removed it", async (t) => {
  const { etcd, logPath } = await startAuditedMember(t);
  for (const [key, disturb] of [
    ["renamed", () => fs.renameSync(logPath, `${logPath}.1`)],
    ["removed", () => fs.rmSync(logPath)],
    ["truncated", () => fs.truncateSync(logPath)],
    [
      "replaced",
      () => {
        fs.renameSync(logPath, `${logPath}.2`);
        fs.writeFileSync(logPath, "");
      },
    ],
  ] as const) {
    disturb();
    await etcd.put(key, "");
    await until(() => contains(logPath, key));
  }
});

/** Records what a power failure would leave. The syncs are slow, so that a response that does not wait arrives first. */
function spyOnSyncs(t: TestContext, logPath: string, errorCode = "") {
  const disk = { text: "" };
  const { fdatasync } = nodeFs;
  const spy = t.mock.method(nodeFs, "fdatasync", (fd: number, callback: fs.NoParamCallback) => {
    if (fs.fstatSync(fd).ino !== fs.statSync(logPath).ino) return fdatasync(fd, callback);
    const text = fs.readFileSync(logPath, "utf8");
    setTimeout(() => {
      disk.text = text;
      callback(errorCode === "" ? null : Object.assign(new Error(errorCode), { code: errorCode }));
    }, 20);
  });
  syncBuiltinESMExports();
  t.after(() => {
    spy.mock.restore();
    syncBuiltinESMExports();
  });
  return disk;
}

test("the record of a change or a denial is synced before its response arrives", async (t) => {
  const { etcd, logPath, url } = await startAuditedMember(t);
  const disk = spyOnSyncs(t, logPath);
  const send = (method: string, path: string, headers = {}) =>
    fetch(url + path, { method, headers });
  for (const [expected, request] of [
    ['"key":"grpc"', () => etcd.put("grpc", "")],
    ['"key":"plain"', () => send("PUT", "/api/v1/keys/plain")],
    ['"key":"/v2"', () => send("PUT", "/v2/keys/v2")],
    ["GET /api/v1/audit", () => send("GET", "/api/v1/audit")],
    ["defragment", () => send("POST", "/api/v1/rpc/maintenance/defragment?member=1")],
    ["foreign", () => send("PUT", "/api/v1/foreign", { origin: "http://other.test" })],
    ["/v3/foreign", () => send("PUT", "/v3/foreign", { origin: "http://other.test" })],
    ["AuthEnable", () => enableAuth(etcd)],
    ['"key":"denied"', () => assert.rejects(etcd.get("denied"))],
    ['"claimed_user":"eve"', () => send("PUT", "/api/v1/keys/a", basic("eve", "wrong"))],
  ] as const) {
    await request();
    assert.ok(disk.text.includes(expected), expected);
  }
});

test("the name of a new log file is synced too", async (t) => {
  const { etcd, logPath } = await startAuditedMember(t);
  await etcd.put("old", "");
  const spy = t.mock.method(NodeFileSystem.prototype, "syncDirectory");
  fs.rmSync(logPath);
  for (const key of ["first", "second"]) await etcd.put(key, "");
  const paths = spy.mock.calls.map((call) => call.arguments[0]);
  assert.equal(paths.filter((path) => path === dirname(logPath)).length, 1);
});

test("a file system without syncs does not make requests fail", async (t) => {
  const { etcd, logPath, text } = await startAuditedMember(t);
  spyOnSyncs(t, logPath, "EINVAL");
  for (const key of ["first", "second"]) await etcd.put(key, "");
  assert.doesNotMatch(text(), /Gap/);
});

test("by default, requests are rejected while the log's directory is missing, and no record is lost", async (t) => {
  const { etcd, logPath, output, url } = await startAuditedMember(t);
  fs.rmSync(dirname(logPath), { recursive: true });
  await etcd.put("accepted", "");
  await until(() => output.join("").includes("failed to write the audit log"));
  await assert.rejects(etcd.put("rejected", ""), /the audit log cannot be written/);
  await assert.rejects(etcd.get("health"), /the audit log cannot be written/);
  assert.equal(await etcd.get("healthy"), null);
  for (const path of ["/health", "/readyz"])
    assert.match(await (await fetch(url + path)).text(), /the audit log cannot be written/);
  for (const path of ["/livez", "/health?serializable=true", "/health?exclude=audit"])
    assert.equal((await fetch(url + path)).status, 200, path);
  fs.mkdirSync(dirname(logPath));
  await until(() => contains(logPath, "accepted") && output.join("").includes("audit log again"));
  for (const path of ["/health", "/readyz"]) assert.equal((await fetch(url + path)).status, 200);
});

const UNSHARE = ["--map-root-user", "--mount"];
const skip =
  spawnSync("unshare", [...UNSHARE, "mount", "-t", "tmpfs", "tmpfs", "/tmp"]).status !== 0 &&
  "cannot create a mount namespace";

/**
 * Starts a member whose audit log is on a small private disk.
 * @param prepare - a shell command that runs in the disk's root directory.
 */
async function startOnSmallDisk(
  t: TestContext,
  mountOptions: string,
  prepare: string,
  flags: string[],
) {
  const directory = TemporaryDirectory.create({ name: "audit" });
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const script = `mount -t tmpfs -o ${mountOptions} tmpfs "$0" && cd "$0" && { ${prepare}; exec "$@"; }`;
  const urls = [
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  const argv = [...kvorumServer()!.argv, ...urls, "--audit-log-path=audit.log", ...flags];
  const child = spawn("unshare", [...UNSHARE, "sh", "-c", script, directory.path, ...argv], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const exited = once(child, "exit");
  t.after(async () => {
    child.kill("SIGKILL");
    await exited;
    directory.remove();
  });
  let output = "";
  child.stderr.on("data", (chunk) => {
    output += chunk;
  });
  const waitFor = (text: string) =>
    until(() => {
      assert.equal(child.exitCode, null, output);
      return output.includes(text);
    });
  await waitFor("ready to serve client requests");
  const put = async (key: string) =>
    (
      await fetch(`${client}/v3/kv/put`, {
        method: "POST",
        body: JSON.stringify({ key: btoa(key) }),
      })
    ).status;
  return { put, waitFor, at: (name: string) => join(`/proc/${child.pid}/cwd`, name) };
}

for (const [mode, status, mountOptions, prepare] of [
  ["drop", 200, "size=4k", "head -c 4096 /dev/zero >audit.log; touch filler"],
  ["strict", 503, "nr_inodes=2", "touch filler"],
] as const) {
  test(`a member in ${mode} mode starts although the log's disk is full`, { skip }, async (t) => {
    const flags = ["--in-memory", `--audit-mode=${mode}`];
    const { put, waitFor, at } = await startOnSmallDisk(t, mountOptions, prepare, flags);
    await waitFor("no space left on device");
    assert.equal(await put("full"), status);
    // In the other order, the member could create a new log in between, which this would remove.
    for (const name of ["audit.log", "filler"]) fs.rmSync(at(name), { force: true });
    await waitFor("writing the audit log again");
    assert.equal(await put("free"), 200);
    await until(() => contains(at("audit.log"), "free"));
    assert.equal(contains(at("audit.log"), "full"), status === 200);
  });
}

test("a removed log is closed, so that the new one can use its inode", { skip }, async (t) => {
  const { put, at } = await startOnSmallDisk(t, "nr_inodes=2", "true", ["--in-memory"]);
  fs.rmSync(at("audit.log"));
  assert.equal(await put("later"), 200);
  await until(() => contains(at("audit.log"), "later"));
});

test("the log leaves a reserve on the member's own disk", { skip }, async (t) => {
  const { put, waitFor, at } = await startOnSmallDisk(t, "size=64m", "true", ["--data-dir=data"]);
  const { bavail, bsize } = fs.statfsSync(at("."));
  execFileSync("fallocate", ["-l", `${bavail * bsize - (12 << 20)}`, at("filler")]);
  assert.equal(await put("low"), 200);
  await waitFor("is on the member's disk, which has less than 16 MiB free");
  fs.rmSync(at("filler"));
  await until(() => contains(at("audit.log"), "low"));
});

const rotated = (day: number) => `audit-2026-01-0${day}T00-00-00.000.log`;

for (const [title, flags, freeMebibytes, keptDays] of [
  ["removes only the oldest files", ["--data-dir=data"], 13, [3]],
  ["removes the oldest file on a dedicated disk", ["--in-memory"], 0, [2, 3]],
  ["keeps files that would not free enough", ["--data-dir=data"], 8, [1, 2, 3]],
  [
    "keeps the files if the operator chose the retention",
    ["--data-dir=data", '--audit-log-rotation-config-json={"maxbackups":10}'],
    13,
    [1, 2, 3],
  ],
] as const) {
  test(`near a full disk, the log ${title}`, { skip }, async (t) => {
    const days = [1, 2, 3];
    const prepare = days.map((day) => `fallocate -l 2M ${rotated(day)}`).join(";");
    const { put, waitFor, at } = await startOnSmallDisk(t, "size=64m", prepare, [...flags]);
    assert.equal(await put("before"), 200);
    const { bavail, bsize } = fs.statfsSync(at("."));
    execFileSync("fallocate", ["-l", `${bavail * bsize - (freeMebibytes << 20)}`, at("filler")]);
    assert.equal(await put("low"), 200);
    const isFull = keptDays.length === days.length;
    if (isFull) await waitFor("failed to write the audit log");
    assert.equal(await put("later"), isFull ? 503 : 200);
    const removals = () =>
      fs.readFileSync(at("audit.log"), "utf8").match(/(?<="Remove","target":")[^"]+/g) ?? [];
    await until(() => removals().length >= days.length - keptDays.length);
    const isKept = (day: number) => fs.existsSync(at(rotated(day)));
    assert.deepEqual(days.filter(isKept), keptDays);
    assert.deepEqual(removals(), days.filter((day) => !isKept(day)).map(rotated));
  });
}

test("a startup writes a Gap record unless the previous run wrote all of its records", async (t) => {
  using directory = TemporaryDirectory.create({ name: "audit" });
  const logPath = join(directory.path, "audit.log");
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const [program, ...args] = kvorumServer()!.argv;
  const dataDir = join(directory.path, "data");
  const flags = [
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--audit-log-path=${logPath}`,
  ];
  const text = () => (fs.existsSync(logPath) ? fs.readFileSync(logPath, "utf8") : "");
  /** Runs a member, and returns the methods that it has logged. */
  const run = async (signal: NodeJS.Signals): Promise<string> => {
    const { length } = text();
    const child = spawn(program, [...args, ...flags], { stdio: ["ignore", "ignore", "pipe"] });
    t.after(() => child.kill("SIGKILL"));
    let output = "";
    child.stderr.on("data", (chunk) => (output += chunk));
    await until(() => output.includes("ready to serve client") && text().length > length);
    await fetch(`${client}/version`);
    child.kill(signal);
    await once(child, "exit");
    return [
      ...text()
        .slice(length)
        .matchAll(/"api":"audit","method":"(\w+)"/g),
    ]
      .map((match) => match[1])
      .join();
  };
  assert.equal(await run("SIGKILL"), "Start");
  // Only the data directory shows the crash.
  fs.rmSync(logPath);
  assert.equal(await run("SIGTERM"), "Start,Gap,Stop");
  assert.equal(await run("SIGKILL"), "Start");
  // Only the log shows the crash.
  fs.rmSync(dataDir, { recursive: true });
  assert.equal(await run("SIGKILL"), "Start,Gap");
});
