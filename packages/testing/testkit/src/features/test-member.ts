/** Runs an in-memory member with the given extensions inside a test. */

import type { TestContext } from "node:test";
import { freePorts, HANG_LIMIT_MS } from "@kvorum/base/testing";
import { extensions as shipped } from "@kvorum/features";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { Etcd } from "@kvorum/library";
import { decideStart, type RunningServer, startServer } from "@kvorum/server";
import type { Extension } from "@kvorum/server/extension";
import { MemoryFileSystem, memoryEngine } from "@kvorum/storage";

export interface TestMemberOptions {
  /** Stores the data in `--data-dir`, which `flags` must then set, instead of in memory. */
  readonly isOnDisk?: boolean;
  /** Defaults to the extensions that ship with Kvorum. */
  readonly extensions?: readonly Extension[];
  readonly flags?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** The contents of any file that the member reads, such as `--config-file`. */
  readonly file?: string;
}

export interface TestMember {
  readonly server: RunningServer;
  readonly url: string;
  /** A client over the network, without credentials. */
  readonly etcd: Etcd;
  /** Everything that the member has logged or printed. */
  readonly output: readonly string[];
}

export const LOOPBACK_FLAGS: readonly string[] = [
  "--data-dir=/data",
  "--listen-client-urls=http://127.0.0.1:0",
  "--advertise-client-urls=http://127.0.0.1:0",
  "--listen-peer-urls=http://127.0.0.1:0",
  "--bcrypt-cost=4",
];

export function decide(options: TestMemberOptions) {
  const output: string[] = [];
  const write = (text: string): void => void output.push(text);
  const decision = decideStart({
    argv: ["etcd", ...LOOPBACK_FLAGS, ...(options.flags ?? [])],
    environment: options.environment ?? {},
    extensions: options.extensions ?? shipped,
    platform: { operatingSystem: "linux", goArchitecture: "amd64", nodeVersion: process.version },
    clock: systemClock,
    timers: unreferencedTimers,
    readFile: () => Buffer.from(options.file ?? ""),
    writeStdout: write,
    writeStderr: write,
    defaultHost: () => null,
    sink: { write, flush() {}, close() {} },
  });
  return { decision, output };
}

/** The member stops when the test finishes. */
export async function startTestMember(
  t: TestContext,
  options: TestMemberOptions = {},
): Promise<TestMember> {
  const { decision, output } = decide(options);
  if (decision.action === "exit") throw new Error(output.join(""));
  const fileSystem = new MemoryFileSystem();
  const storage = { fileSystem, engine: memoryEngine({ fileSystem, timers: unreferencedTimers }) };
  const server = await startServer(decision.config, decision.log, {
    clock: systemClock,
    timers: unreferencedTimers,
    ...(options.isOnDisk ? {} : { storage }),
    extensions: options.extensions ?? shipped,
  });
  const url = `http://127.0.0.1:${server.clientPorts[0]}`;
  const etcd = new Etcd({ endpoints: [url], timeoutMs: HANG_LIMIT_MS });
  t.after(async () => {
    etcd.close();
    await server.stop();
  });
  return { server, url, etcd, output };
}

/** Returns the flags of each member of a new cluster with short timeouts. Start the members concurrently. */
export async function clusterFlags(size: number): Promise<string[][]> {
  const peers = (await freePorts(size)).map((port) => `http://127.0.0.1:${port}`);
  return peers.map((peer, index) => [
    `--name=m${index}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=${peers.map((url, at) => `m${at}=${url}`).join()}`,
    "--heartbeat-interval=50",
    "--election-timeout=500",
  ]);
}

/** Adds `root:pw`, and `alice:secret` with access to the prefix `alice/`, then enables auth. */
export async function enableAuth(etcd: Etcd): Promise<void> {
  await etcd.auth.addUser("root", "pw");
  await etcd.auth.addRole("root");
  await etcd.auth.grantRole("root", "root");
  await etcd.auth.addUser("alice", "secret");
  await etcd.auth.addRole("alice");
  await etcd.auth.grantPermission("alice", "read and write", { prefix: "alice/" });
  await etcd.auth.grantRole("alice", "alice");
  await etcd.auth.enable();
}
