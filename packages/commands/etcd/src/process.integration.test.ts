/** Tests the etcd command as a process: signals, standard streams and log files. */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { DatagramReceiver } from "@kvorum/base/testing";
import { freePorts, repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { startMember } from "./embed.ts";

const command = join(repositoryRoot, "bin/etcd");
const OWN_PROCESSES = ["--pid", "--fork", "--kill-child", "--mount-proc"] as const;

function temporaryPath(t: TestContext): string {
  const directory = TemporaryDirectory.create({ name: "process" });
  t.after(() => directory.remove());
  return directory.path;
}

async function urls(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`);
}

async function untilLogged(file: string, text: string): Promise<void> {
  while (!existsSync(file) || !readFileSync(file, "utf8").includes(text)) await pause(20);
}

test("a member does not open the inspector on SIGUSR1, and its log file respects the umask", async (t) => {
  const directory = temporaryPath(t);
  const log = join(directory, "etcd.log");
  const [client, peer] = await urls(2);
  const flags = [
    "--data-dir",
    join(directory, "data"),
    "--log-outputs",
    log,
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
  const preloaded = join(directory, "preloaded.cjs");
  const reported = join(directory, "told");
  writeFileSync(
    preloaded,
    `process.on("SIGTERM", () => require("node:fs").writeFileSync(${JSON.stringify(reported)}, ""));`,
  );
  const child = spawn("sh", ["-c", 'umask 022; exec "$0" "$@"', command, ...flags], {
    env: { ...process.env, NODE_OPTIONS: `--require=${preloaded}` },
  });
  t.after(() => child.kill("SIGKILL"));
  let output = "";
  child.stderr.on("data", (text) => {
    output += String(text);
  });
  await untilLogged(log, "ready to serve client requests");
  assert.equal(statSync(log).mode & 0o777, 0o644);
  assert.equal(statSync(join(directory, "data")).mode & 0o777, 0o700);
  child.kill("SIGUSR1");
  assert.equal((await fetch(`${client}/health`)).status, 200);
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "close"), [null, "SIGTERM"]);
  assert.equal(output, "");
  assert.ok(existsSync(reported), "a preloaded module did not receive the signal");
});

test("--help exits silently if stdout is closed", async () => {
  const child = spawn(command, ["--help"]);
  child.stdout.destroy();
  let output = "";
  child.stderr.on("data", (text) => {
    output += String(text);
  });
  assert.deepEqual(await once(child, "close"), [141, null]);
  assert.doesNotMatch(output, /EPIPE/);
});

test("a member running as PID 1 exits on SIGTERM while waiting for a quorum", {
  skip:
    skipWithout("unshare") ||
    (spawnSync("unshare", [...OWN_PROCESSES, "true"]).status === 0
      ? false
      : "process namespaces are not permitted here"),
}, async (t) => {
  const directory = temporaryPath(t);
  const log = join(directory, "etcd.log");
  const [client, peer, other] = await urls(3);
  const child = spawn("unshare", [
    ...OWN_PROCESSES,
    command,
    "--name",
    "a",
    "--data-dir",
    join(directory, "data"),
    "--log-outputs",
    log,
    "--listen-client-urls",
    client!,
    "--advertise-client-urls",
    client!,
    "--listen-peer-urls",
    peer!,
    "--initial-advertise-peer-urls",
    peer!,
    "--initial-cluster",
    `a=${peer},b=${other}`,
  ]);
  t.after(() => child.kill("SIGKILL"));
  await untilLogged(log, "serving peer traffic");
  const first = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8");
  process.kill(Number(first.trim()), "SIGTERM");
  assert.deepEqual(await once(child, "close"), [2, null]);
});

test("a member without a quorum extends the systemd start timeout", {
  skip: skipWithout("python3"),
}, async (t) => {
  const directory = temporaryPath(t);
  const socket = join(directory, "notify");
  const receiver = await DatagramReceiver.listen(socket);
  t.after(() => receiver.close());
  const [client, peer, other] = await urls(3);
  const flags = [
    "--name",
    "a",
    "--data-dir",
    join(directory, "data"),
    "--listen-client-urls",
    client!,
    "--advertise-client-urls",
    client!,
    "--listen-peer-urls",
    peer!,
    "--initial-advertise-peer-urls",
    peer!,
    "--initial-cluster",
    `a=${peer},b=${other}`,
  ];
  const env = { ...process.env, NOTIFY_SOCKET: socket };
  const child = spawn(command, flags, { env, stdio: "ignore" });
  try {
    let text: string;
    do {
      ({ text } = await receiver.next());
      assert.match(text, /^EXTEND_TIMEOUT_USEC=/);
    } while (!text.endsWith("\nSTATUS=Waiting for a quorum"));
  } finally {
    child.kill("SIGKILL");
    await once(child, "close");
  }
});

test("an embedded member is unaffected by a log callback that throws", async (t) => {
  const [client, peer] = await urls(2);
  const warnings: string[] = [];
  const warned = (warning: Error): void => void warnings.push(warning.message);
  process.on("warning", warned);
  t.after(() => process.off("warning", warned));
  const member = await startMember({
    log: () => {
      throw new Error("the log is closed");
    },
    flags: {
      "data-dir": join(temporaryPath(t), "data"),
      "listen-client-urls": client!,
      "advertise-client-urls": client!,
      "listen-peer-urls": peer!,
      "initial-advertise-peer-urls": peer!,
      "initial-cluster": `default=${peer}`,
    },
  });
  assert.equal((await fetch(`${client}/health`)).status, 200);
  await member.stop();
  const own = warnings.filter((text) => text.includes("log callback"));
  assert.deepEqual(own, ["the log callback of an etcd member threw: Error: the log is closed"]);
});
