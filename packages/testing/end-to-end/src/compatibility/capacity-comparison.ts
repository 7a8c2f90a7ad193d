/** Fills a member of each build that has a small heap, and compares how much it accepts. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Etcd } from "@kvorum/library";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type BuiltRelease,
  etcdMethod,
  freePorts,
  HANG_LIMIT_MS,
  MemberProcess,
  messageOf,
  pause,
  RawClient,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";
import type { Comparison, Finding } from "./comparison.ts";

/** The heap of a member in a 128 MiB container. */
const HEAP_MIB = 80;
/** The point of the first rejection depends on the timing of garbage collections. */
const TOLERANCE = 0.05;
const BATCH = 100;
/** More than any build serves in this heap. */
const HOSTS_COUNT = 2000;

interface Site {
  readonly release: BuiltRelease;
  readonly member: MemberProcess;
  readonly consulUrl: string;
  readonly etcd: Etcd;
}

const CAPACITIES = {
  "keys with a lease": countKeys,
  "leases with a key": countLeases,
  watchers: countWatchers,
  "hosts of one service": countHosts,
};

export async function compareCapacity(comparison: Comparison): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [name, count] of Object.entries(CAPACITIES)) {
    const [before, after] = await Promise.all([
      measure(comparison.baseline, count),
      measure(comparison.candidate, count),
    ]);
    const details = `was ${before}, now ${after}`;
    comparison.log(`${name} in a heap of ${HEAP_MIB} MiB: ${details}`);
    if (before === 0) throw new Error(`the baseline accepts no ${name}`);
    if (after < before * (1 - TOLERANCE)) findings.push({ text: `fewer ${name}`, details });
  }
  return findings;
}

async function measure(release: BuiltRelease, count: (site: Site) => Promise<number>) {
  const consulUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const argv = ["env", `NODE_OPTIONS=--max-old-space-size=${HEAP_MIB}`] as const;
  await using member = await MemberProcess.start({
    command: { ...release.server, argv: [...argv, ...release.server.argv] },
    flags: ["--unsafe-no-fsync", "--enable-catalog", `--listen-consul-urls=${consulUrl}`],
  });
  using etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: HANG_LIMIT_MS });
  return await count({ release, member, consulUrl, etcd });
}

/**
 * Adds batches until ten rejections have passed without a gain of 1 %. A rejection may only mean that
 * garbage has accumulated, so the member gets time for a collection.
 */
async function fill(addBatch: (names: string[]) => Promise<unknown>): Promise<number> {
  let [accepted, milestone] = [0, 0];
  for (let batch = 0, rejections = 0; rejections < 10; batch++) {
    const names = Array.from({ length: BATCH }, (_, at) => `${batch}/${at}`.padStart(60, "k"));
    try {
      await addBatch(names);
      accepted += BATCH;
      if (accepted > milestone * 1.01) [milestone, rejections] = [accepted, 0];
    } catch (error) {
      if (!/memory limit exceeded/.test(messageOf(error))) throw error;
      rejections++;
      await pause(500);
    }
  }
  return accepted;
}

const put = (key: string, value: string, lease: bigint) => ({
  requestPut: { key: Buffer.from(key), value: Buffer.from(value), lease },
});

function countKeys({ etcd: { raw } }: Site): Promise<number> {
  return fill(async (keys) => {
    const { ID } = await raw.lease.grant({ TTL: 3600 });
    await raw.kv.txn({ success: keys.map((key) => put(key, "", ID)) });
  });
}

function countLeases({ etcd: { raw } }: Site): Promise<number> {
  return fill(async (keys) => {
    const leases = await Promise.all(keys.map(() => raw.lease.grant({ TTL: 3600 })));
    await raw.kv.txn({ success: keys.map((key, at) => put(key, "", leases[at]!.ID)) });
  });
}

async function countWatchers({ member }: Site): Promise<number> {
  using client = await RawClient.connect({ host: "127.0.0.1", port: member.clientPort });
  const { path, request, response } = etcdMethod("Watch/Watch");
  /** Each receives the reason for a rejection, or an empty string. */
  const pending: ((reason: string) => void)[] = [];
  const stream = client.stream(path, {
    onMessage: (bytes) =>
      pending.shift()!((response.decode(bytes) as etcdserverpb.WatchResponse).cancelReason),
    onEnd: (_, message) => {
      for (const settle of pending.splice(0)) settle(`the stream was closed: ${message}`);
    },
  });
  const watch = (key: string) =>
    new Promise<string>((resolve) => {
      pending.push(resolve);
      stream.send(request.encode({ createRequest: { key: Buffer.from(key) } }));
    });
  return await fill(async (keys) => {
    const reason = (await Promise.all(keys.map(watch))).find((one) => one !== "");
    if (reason !== undefined) throw new Error(reason);
  });
}

/** Runs the release's agent on one host, and copies the keys that it writes for the other hosts. */
async function countHosts({ release, member, consulUrl, etcd }: Site): Promise<number> {
  using directory = TemporaryDirectory.create({ name: "capacity" });
  const file = join(directory.path, "host.json");
  const service = { name: "worker", port: 8080, tags: ["v1.42.0"], meta: { image: "ami-0123" } };
  const host = { node_name: "host-first", bind_addr: "127.0.0.1", node_meta: { zone: "a" } };
  writeFileSync(file, JSON.stringify({ ...host, service }));
  const args = ["agent", `--consul-config=${file}`, `--endpoints=${member.clientUrl}`];
  const agent = spawn(join(release.root, "bin/kvorum"), args, { stdio: "ignore" });
  const exited = once(agent, "exit");
  const served = async () =>
    ((await (await fetch(`${consulUrl}/v1/health/service/worker?passing`)).json()) as unknown[])
      .length;
  try {
    await until(async () => (await served()) === 1, { what: "the first host", intervalMs: 200 });
    await pause(3000);
    const { kvs } = await etcd.raw.kv.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
    const keys = kvs.filter(({ key }) => Buffer.from(key).includes("host-first"));
    for (let at = 1; at < HOSTS_COUNT; at++) {
      const renamed = (bytes: Uint8Array) =>
        Buffer.from(bytes).toString().replaceAll("host-first", `host-${at}`);
      const success = keys.map(({ key, value, lease }) => put(renamed(key), renamed(value), lease));
      await etcd.raw.kv.txn({ success });
    }
    let [previous, count] = [0, await served()];
    while (count !== previous) {
      await pause(3000);
      [previous, count] = [count, await served()];
    }
    return count;
  } finally {
    agent.kill("SIGKILL");
    await exited;
  }
}
