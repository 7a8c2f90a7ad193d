// Starts the installed commands. The checks run in the temporary project, so `kvorum` is the package.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "kvorum";
import { freeUrls } from "./ports.mjs";

export const IS_WINDOWS = process.platform === "win32";
/** Only detects a hang. */
const HANG_LIMIT_MS = 90_000;
const TIMEOUTS = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

const installed = (name) => [process.execPath, resolve("node_modules", "kvorum", "bin", name)];

/** Returns a relative path, which means the same to an emulated program and to a Linux one. */
export const newDirectory = () => mkdtempSync("données ");

/** Retries `attempt` until it does not throw, and returns its result. */
export async function eventually(attempt) {
  const deadlineMs = performance.now() + HANG_LIMIT_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
      await sleep(100);
    }
  }
}

class Process {
  #child;
  #logPath = `${newDirectory()}/output.log`;

  constructor([program, ...args]) {
    const log = openSync(this.#logPath, "w");
    const inherited = Object.entries(process.env).filter(([name]) => !/^ETCD(CTL)?_/i.test(name));
    const env = { ...Object.fromEntries(inherited), ...TIMEOUTS };
    this.#child = spawn(program, args, { env, stdio: ["ignore", log, log] });
    closeSync(log);
    /** Resolves with the exit code. */
    this.exited = once(this.#child, "exit").then(([code]) => code);
  }

  get output() {
    return readFileSync(this.#logPath, "utf8");
  }

  /** Resolves when the output matches. Rejects if the process exits first. */
  async prints(pattern) {
    await eventually(() => {
      if (this.#child.exitCode === null) assert.match(this.output, pattern);
    });
    assert.match(this.output, pattern);
  }

  async kill() {
    this.#child.kill("SIGKILL");
    await this.exited;
  }
}

/** Starts a command, which is killed when the test finishes. */
export function background(t, name, ...args) {
  const started = new Process([...installed(name), ...args]);
  t.after(() => started.kill());
  return started;
}

/** Runs a command, and returns its exit code and output. */
export async function attempt(name, ...args) {
  const started = new Process([...installed(name), ...args]);
  return { code: await started.exited, output: started.output };
}

/** Runs a command that must succeed, and returns its output. */
export async function run(name, ...args) {
  const { code, output } = await attempt(name, ...args);
  assert.equal(code, 0, `${name} ${args.join(" ")}\n${output}`);
  return output;
}

export class Member {
  dataDir = `${newDirectory()}/data`;
  /** The arguments of `kvorum etcd`, in addition to the name, the directory and the URLs. */
  flags = [];
  /** The command that runs `kvorum`. */
  command = installed("kvorum");
  process = null;

  /** The member is killed when the test finishes. */
  static async create(t, name = "m") {
    const member = new Member(name, ...(await freeUrls(2)));
    t.after(() => member.kill());
    return member;
  }

  constructor(name, url, peerUrl) {
    Object.assign(this, { name, url, peerUrl });
    this.endpoint = `--endpoints=${url}`;
    this.identity = [`--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`];
  }

  /** Starts the process without waiting for it. */
  spawn(...flags) {
    this.process = new Process([
      ...[...this.command, "etcd", ...this.identity, `--data-dir=${this.dataDir}`],
      ...[`--listen-client-urls=${this.url}`, `--advertise-client-urls=${this.url}`],
      ...[`--listen-peer-urls=${this.peerUrl}`, ...this.flags, ...flags],
    ]);
    return this.process;
  }

  async start(...flags) {
    await this.spawn(...flags).prints(/ready to serve client requests/);
    this.client?.close();
    this.client = new Etcd({ endpoints: this.url, timeoutMs: HANG_LIMIT_MS });
    return this;
  }

  async kill() {
    this.client?.close();
    await this.process?.kill();
  }

  async count() {
    const body = JSON.stringify({ key: btoa("k/"), range_end: btoa("k0"), count_only: true });
    const response = await fetch(`${this.url}/v3/kv/range`, { method: "POST", body });
    assert.ok(response.ok, `status ${response.status}`);
    return Number((await response.json()).count ?? 0);
  }

  /** Writes the keys `k/0` to `k/<count - 1>`, and returns the revision. */
  async fill(count, valueBytes = 1000) {
    const value = "v".repeat(valueBytes);
    for (let first = 0; first < count; first += 20) {
      const keys = Array.from({ length: Math.min(20, count - first) }, (_, i) => `k/${first + i}`);
      await Promise.all(keys.map((key) => eventually(() => this.client.put(key, value))));
    }
    return (await this.client.maintenance.hash()).revision;
  }
}

export const startMember = async (t, ...flags) => (await Member.create(t)).start(...flags);

/** Starts a cluster whose leader keeps so few entries that a lagging member needs a snapshot. */
export async function startCluster(t, configure = () => {}) {
  const members = await Promise.all(["a", "b", "c"].map((name) => Member.create(t, name)));
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const member of members) {
    member.flags = [
      "--snapshot-count=20",
      "--snapshot-catchup-entries=5",
      "--catch-up-log-bytes=1",
    ];
    configure(member);
  }
  await Promise.all(members.map((member) => member.start(`--initial-cluster=${initialCluster}`)));
  return members;
}

export async function memberId({ name, client }) {
  return (await client.cluster.members()).find((member) => member.name === name).id;
}

/** Kills `lagging`, and restarts it after so many writes that `leader` sends it a snapshot. */
export async function sendSnapshot(members, leader, lagging) {
  const endpoints = `--endpoints=${members.map(({ url }) => url).join()}`;
  const id = (await memberId(leader)).toString(16);
  await eventually(() => run("etcdctl", endpoints, "move-leader", id));
  await lagging.kill();
  for (let round = 0; round < 3; round++) await leader.fill(200);
  await lagging.start();
  await lagging.process.prints(/applied snapshot/);
}

export function assertSameHashes(members) {
  return eventually(async () => {
    const [first, ...others] = await Promise.all(
      members.map(({ client }) => client.maintenance.hash()),
    );
    for (const other of others) assert.deepEqual(other, first);
  });
}
