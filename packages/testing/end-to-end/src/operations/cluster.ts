/**
 * Three members from `kvorum init` with every feature on, and their administrator's shell. It uses
 * fixed ports and mounts a small disk for each member, so it needs private network and mount
 * namespaces. Relative paths start at the working directory.
 */

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { parseEnv } from "node:util";
import { boundToThisProcess } from "@kvorum/base/testing";
import { describeExit, HANG_LIMIT_MS, repositoryRoot, ServerChild } from "@kvorum/testkit";

const FIRST_PORT = 12379;
const CONSUL_PORT = 8500;
/** `kvorum init --local` adds this to the ports of each further member. */
const PORT_STEP = 10;
export const QUOTA_BYTES = 32 << 20;
const LIMITS = `mode: enforce
prefixes: [{ prefix: consul/app/, max-keys: 100000, max-bytes: 64MiB }]
callers: [{ user: "*", writes-per-second: 200, reads-per-second: 1000, max-watches: 100 }]
`;
/** The defaults are too short for a loaded host. */
const TIMEOUTS = { ETCDCTL_DIAL_TIMEOUT: "15s", ETCDCTL_COMMAND_TIMEOUT: "15s" };
const SETTINGS = [
  "enable-catalog=true",
  `listen-consul-urls=https://127.0.0.1:${CONSUL_PORT}`,
  "limits-file=limits.yml",
  "backup-segment-interval=1s",
  `quota-backend-bytes=${QUOTA_BYTES}`,
  "auto-space-recovery=true",
  "auto-space-min-history=1s",
  "auto-space-max-disarms=100",
];

export class Member {
  readonly name: string;
  readonly url: string;
  readonly peerUrl: string;
  readonly consulUrl: string;
  readonly config: string;
  /** The mount point of the disk that holds the data directory and the audit log. */
  readonly disk: string;
  readonly child: ServerChild;
  /** The checkout whose commands are installed on this member's host. */
  release = repositoryRoot;
  /** False while a job has stopped the member, or expects it to exit. */
  mustRun = false;
  #wipedAuditLog = "";

  constructor(name: string, index: number) {
    const urlAt = (port: number): string => `https://127.0.0.1:${port + index * PORT_STEP}`;
    this.name = name;
    this.url = urlAt(FIRST_PORT);
    this.peerUrl = urlAt(FIRST_PORT + 1);
    this.consulUrl = urlAt(CONSUL_PORT);
    this.config = `cluster/${name}/etcd.conf.yml`;
    this.disk = resolve("disks", name);
    this.child = new ServerChild(`${name}.log`);
    fs.mkdirSync(this.disk, { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=768m,mode=700", "tmpfs", this.disk]);
  }

  get isCurrent(): boolean {
    return this.release === repositoryRoot;
  }

  get dataDirectory(): string {
    return join(this.disk, "data");
  }

  /** The audit records of this member and of its predecessors. */
  get auditLog(): string {
    const path = join(this.disk, "audit.log");
    return this.#wipedAuditLog + (fs.existsSync(path) ? fs.readFileSync(path, "utf8") : "");
  }

  /** Edits a new configuration file, to use the small disk and to join without long delays. */
  install(): void {
    const config = fs.readFileSync(this.config, "utf8");
    const delays = /^join-replace:/m.test(config)
      ? "join-replace-after: 2s\njoin-promote-after: 1s\n"
      : "";
    const dataDirectory = `data-dir: ${JSON.stringify(this.dataDirectory)}`;
    fs.writeFileSync(this.config, config.replace(/^data-dir: .*/m, dataDirectory) + delays);
  }

  start(): void {
    this.child.start([join(this.release, "bin/etcd"), "--config-file", this.config]);
    this.mustRun = true;
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.assertRunning();
    this.mustRun = false;
    await (signal === "SIGKILL" ? this.child.kill() : this.child.stop(HANG_LIMIT_MS));
  }

  assertRunning(): void {
    const { exit } = this.child;
    if (!this.mustRun || exit === null) return;
    const output = this.child.output.slice(-3000);
    assert.fail(`member ${this.name} stopped with ${describeExit(exit)}\n${output}`);
  }

  wipeDisk(): void {
    this.#wipedAuditLog = this.auditLog;
    this.remove("*");
  }

  /** Removes the files of the disk that match a glob pattern. */
  remove(pattern: string): void {
    for (const path of fs.globSync(join(this.disk, pattern))) fs.rmSync(path, { recursive: true });
  }

  /** Allocates a file that leaves `freeBytes` on the disk. */
  fillDisk(name: string, freeBytes: number): void {
    const { bavail, bsize } = fs.statfsSync(this.disk);
    const size = bavail * bsize - freeBytes;
    if (size <= 0) return;
    const { status, stderr } = spawnSync("fallocate", ["-l", String(size), join(this.disk, name)]);
    // The member has written to the disk in the meantime.
    if (String(stderr).includes("No space")) this.fillDisk(name, freeBytes);
    else assert.equal(status, 0, String(stderr));
  }
}

export interface CommandResult {
  /** Null if the command was killed. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class InitCluster {
  readonly members = ["a", "b", "c"].map((name, index) => new Member(name, index));
  readonly archive = `file://${resolve("archive")}`;

  get isCurrent(): boolean {
    return this.members.every((member) => member.isCurrent);
  }

  /** Writes the cluster's folder and the clients' certificates with the commands of `release`. */
  async create(release: string): Promise<void> {
    for (const member of this.members) member.release = release;
    fs.writeFileSync("limits.yml", LIMITS);
    const settings = [...SETTINGS, `audit-log-path=${resolve("disks/{name}/audit.log")}`];
    // The `kvorum init` of 0.14.0 does not set this flag, which Patroni needs.
    if (!this.isCurrent) settings.push("grpc-gateway-cert-auth=true");
    const flags = settings.map((setting) => `--set ${setting}`).join(" ");
    const init = `init --local a b c --backup-url ${this.archive} ${flags}`;
    for (const words of [init, "cert issue app", "cert issue web --no-common-name"]) {
      const { code, stderr } = await this.run(`kvorum ${words}`);
      assert.equal(code, 0, stderr);
    }
    for (const member of this.members) member.install();
  }

  /**
   * Runs a command line with the administrator's variables. The commands are those of the oldest
   * release in the cluster.
   */
  async run(line: string, killAfterMs = HANG_LIMIT_MS): Promise<CommandResult> {
    const release = this.members.find((member) => !member.isCurrent)?.release ?? repositoryRoot;
    const path = "cluster/admin/env";
    const admin = fs.existsSync(path) ? parseEnv(fs.readFileSync(path, "utf8")) : {};
    const env = { ...TIMEOUTS, ...admin, PATH: `${join(release, "bin")}:${process.env["PATH"]}` };
    const [program, ...args] = boundToThisProcess(["sh", "-c", `exec ${line}`]);
    const child = spawn(program, args, {
      env,
      stdio: ["ignore", "pipe", "pipe"],
      timeout: killAfterMs,
      killSignal: "SIGKILL",
    });
    const output = [text(child.stdout), text(child.stderr), once(child, "exit")] as const;
    const [stdout, stderr] = await Promise.all(output);
    const status = child.exitCode ?? child.signalCode;
    const entry = `${new Date().toISOString()} $ ${line}\n${stdout}${stderr}[${status}]\n`;
    fs.appendFileSync("commands.log", entry);
    return { code: child.exitCode, stdout, stderr };
  }
}
