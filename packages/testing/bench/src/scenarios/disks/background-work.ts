/**
 * Background work on a `small-cloud` disk. Most cases have one member, so that no quorum can hide a
 * wait for that disk. The store holds 100,000 puts of 3 kB to 60,000 random keys.
 */

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "@kvorum/base/testing";
import { etcdserverpb } from "@kvorum/proto";
import { type ClusterMember, TemporaryDirectory } from "@kvorum/testkit";
import { runLoadProcess } from "../../load-process.ts";
import { CountingClient } from "../counting-client.ts";
import { invoke, LIMIT_MS, reached, revisionOf, SHAPE } from "../large-store-fixture.ts";
import type { Figure, Scenario, ScenarioSite } from "../scenario.ts";
import { Latencies, sendDuring } from "./fixed-rate.ts";
import { KEY_PREFIX, MixedLoad, startDeviceMeter } from "./mixed-load.ts";
import { type DiskModel, missingForDisk, mountDisk } from "./simulated-disk.ts";

const MODEL: DiskModel = { profile: "small-cloud", fileSystem: "ext4" };
const RATE = 100;
/** A member starts its first scrub this long after startup. */
const SCRUB_DELAY_MS = 60_000;

type Cache = "warm" | "cold";
type Work = () => Promise<unknown>;
type Fixture = Awaited<ReturnType<typeof prepare>>;

function storeFile({ options }: ScenarioSite, { dataDirectory }: ClusterMember): string {
  return join(dataDirectory, "member/snap", options.command.isKvorum ? "kvorum.mdb" : "db");
}

async function prepare(site: ScenarioSite, cache: Cache) {
  const { isQuick } = site.options;
  const disk = await mountDisk(site, MODEL);
  const cluster = await site.startCluster([], { size: 1, dataParents: [disk.path] });
  const member = cluster.members[0]!;
  const load = new MixedLoad(site, cluster, isQuick ? 600 : 60_000);
  await load.fill(isQuick ? 1000 : 100_000);
  const figures: Figure[] = [];
  const rest = (ms: number): Promise<void> => sleep(isQuick ? 100 : ms);
  await rest(2000);
  execFileSync("sync", ["-f", disk.path]);
  if (cache === "warm") await disk.pin(storeFile(site, member));
  disk.limit();
  const timed = async (name: string, work: Work): Promise<void> => {
    const startMs = performance.now();
    await work();
    figures.push({ name, value: performance.now() - startMs, unit: "ms", better: "less" });
  };
  /** Measures the writes of the mixed load during `work`. */
  const writing = async (name: string, work: Work): Promise<void> => {
    const device = startDeviceMeter([member]);
    const { writes } = await load.during(work, RATE, [member]);
    figures.push(...writes.figures(`${name}, writes`, ["p50", "p99", "longest"]), ...device(name));
  };
  /** Restarts the member with an empty page cache, as after a reboot. */
  const reboot = async (): Promise<void> => {
    await member.stop(LIMIT_MS);
    execFileSync("sync", ["-f", disk.path]);
    const evict = ["dd", "if={}", "iflag=nocache", "count=0", "status=none"];
    execFileSync("find", [disk.path, "-type", "f", "-exec", ...evict, ";"]);
    member.launch();
    await member.serving(LIMIT_MS);
  };
  /** Measures how long `work` delays a read that needs no disk. */
  const probing = async (name: string, work: Work): Promise<void> => {
    using client = await member.connect();
    const probes = new Latencies();
    const request = { key: Buffer.from("absent"), serializable: true };
    await sendDuring(timed(name, work), RATE, () =>
      probes.time(() => client.invoke("KV/Range", request, { timeoutMs: LIMIT_MS })),
    );
    figures.push(...probes.figures(`${name}, other reads`, ["longest"]));
  };
  return { site, cluster, member, figures, rest, timed, writing, reboot, probing };
}

async function compact(member: ClusterMember): Promise<void> {
  await invoke(member, "KV/Compact", { revision: await revisionOf(member), physical: true });
}

async function untilMetric(member: ClusterMember, pattern: RegExp): Promise<void> {
  const matches = async (): Promise<boolean> => {
    await sleep(200);
    return pattern.test(await (await fetch(`${member.clientUrl}/metrics`)).text());
  };
  await until(matches, { limitMs: LIMIT_MS, what: `a metric that matches ${pattern}` });
}

async function downloadSnapshot(member: ClusterMember): Promise<void> {
  const client = new CountingClient(member.place.clientPort);
  try {
    await client.call("Maintenance/Snapshot", new Uint8Array(0));
  } finally {
    client.close();
  }
}

/** Lists five pages, as kube-apiserver does. */
async function list(member: ClusterMember): Promise<void> {
  const rangeEnd = Buffer.from(`${KEY_PREFIX}~`);
  for (let page = 0; page < 5; page++) {
    const key = Buffer.from(`${KEY_PREFIX}0${page}`);
    await invoke(member, "KV/Range", { key, rangeEnd, limit: 500 });
  }
}

/** Resolves when a watcher of the last 20 revisions has received an event with its previous value. */
async function catchUp(member: ClusterMember): Promise<void> {
  const startRevision = Math.max(2, (await revisionOf(member)) - 20);
  const [key, rangeEnd] = [Buffer.from(KEY_PREFIX), Buffer.from(`${KEY_PREFIX}~`)];
  using client = await member.connect();
  await new Promise<void>((resolve, reject) => {
    const stream = client.stream("/etcdserverpb.Watch/Watch", {
      onMessage(message) {
        if (etcdserverpb.decodeWatchResponse(message).events.length > 0) resolve();
      },
      onEnd: () => reject(new Error("the watch ended without an event")),
    });
    const createRequest = { key, rangeEnd, startRevision, prevKv: true };
    stream.send(etcdserverpb.encodeWatchRequest({ createRequest }));
  });
}

function scenario(name: string, cache: Cache, run: (fixture: Fixture) => Promise<void>): Scenario {
  return {
    name: `simulated ${name}`,
    findMissing: () => missingForDisk(MODEL),
    async run(site) {
      const fixture = await prepare(site, cache);
      await run(fixture);
      return fixture.figures;
    },
  };
}

const compaction = scenario("compaction", "warm", async ({ member, rest, timed, writing }) => {
  await writing("before", () => rest(4000));
  // The last commits and the index checkpoint may follow the response.
  await writing("compaction", () =>
    timed("compaction", () => compact(member)).then(() => rest(1500)),
  );
  // New records now go to scattered free pages.
  await writing("afterwards", () => rest(4000));
});

/** Three members compact right after a burst of 40,000 puts to 30,000 keys. */
const clusterCompaction: Scenario = {
  name: "simulated cluster compaction",
  findMissing: () => missingForDisk(MODEL),
  async run(site) {
    const { isQuick } = site.options;
    const disks = [];
    for (let i = 0; i < 3; i++) disks.push(await mountDisk(site, MODEL));
    const cluster = await site.startCluster([], { dataParents: disks.map(({ path }) => path) });
    const load = new MixedLoad(site, cluster, isQuick ? 600 : 30_000);
    await load.fill(isQuick ? 1000 : 40_000);
    for (const [i, disk] of disks.entries()) {
      await disk.pin(storeFile(site, cluster.members[i]!));
      disk.limit();
    }
    const [first] = cluster.members;
    let durationMs = 0;
    const { writes } = await load.during(async () => {
      const startMs = performance.now();
      await invoke(first!, "KV/Compact", { revision: await revisionOf(first!) });
      for (const member of cluster.members)
        await untilMetric(member, /^etcd_debugging_mvcc_db_compaction_last [1-9]/m);
      durationMs = performance.now() - startMs;
      // The last commits and the index checkpoint may follow.
      await sleep(isQuick ? 100 : 1500);
    }, RATE);
    return [
      { name: "compaction", value: durationMs, unit: "ms", better: "less" },
      ...writes.figures("compaction, writes", ["p50", "p99", "longest"]),
    ];
  },
};

const coldCompaction = scenario(
  "cold compaction",
  "cold",
  async ({ member, reboot, timed, writing }) => {
    await reboot();
    await writing("compaction", () => timed("compaction", () => compact(member)));
  },
);

const transfers = scenario(
  "transfers",
  "warm",
  async ({ site, cluster, member, timed, writing }) => {
    const job = (name: string, work: Work) => writing(name, () => timed(name, work));
    await job("snapshot download", () => downloadSnapshot(member));
    const revision = await revisionOf(member);
    await job("new member", async () =>
      reached(await cluster.addMember(site.options.command, { isLearner: true }), revision),
    );
    await job("defragmentation", () => invoke(member, "Maintenance/Defragment"));
  },
);

const backup = scenario("backup", "warm", async ({ site, member, timed, writing }) => {
  const archive = TemporaryDirectory.create({ name: "archive", parent: site.options.directory });
  site.onDispose(() => member.kill().then(() => archive.remove()));
  await member.stop(LIMIT_MS);
  member.flags = [...member.flags, `--backup-url=${archive.path}`, "--backup-verify-interval=1s"];
  member.launch();
  await member.serving(LIMIT_MS);
  for (const [name, metric] of [
    ["full backup", "full"],
    ["verification", "verified"],
  ] as const) {
    const pattern = new RegExp(`^kvorum_backup_last_${metric}_timestamp_seconds [1-9]`, "m");
    await writing(name, () => timed(name, () => untilMetric(member, pattern)));
  }
});

const scrub = scenario("scrub", "cold", async ({ reboot, rest, writing }) => {
  await reboot();
  // After a restart, the first writes prepare a whole WAL segment.
  await writing("after the restart", () => rest(SCRUB_DELAY_MS / 2));
  await rest(SCRUB_DELAY_MS / 2 - 1000);
  await writing("scrub", () => rest(10_000));
});

const checkpoint = scenario("checkpoint", "warm", async ({ site, member, rest, writing }) => {
  // A checkpoint grows with the number of keys.
  await runLoadProcess({
    kind: "prefill",
    port: member.place.clientPort,
    seed: site.options.seed,
    ...SHAPE,
    keysCount: site.options.isQuick ? 1000 : 1_000_000,
    valueBytes: 8,
    connections: 1,
    streams: 8,
    txnPuts: 100,
  });
  // A running member would postpone the next checkpoint, because it has just written one.
  await member.stop(LIMIT_MS);
  member.launch();
  await member.serving(LIMIT_MS);
  await writing("after the restart", () => rest(6000));
  // This compaction deletes nothing, but a large store writes a checkpoint after each one.
  await writing("checkpoint", () =>
    invoke(member, "KV/Compact", { revision: 2 }).then(() => rest(3000)),
  );
});

const coldCache = scenario("reboot", "cold", async ({ member, probing, reboot, timed }) => {
  await timed("restart", reboot);
  await probing("watch catch-up", () => catchUp(member));
  await probing("list", () => list(member));
  await reboot();
  await probing("HashKV", () => invoke(member, "Maintenance/HashKV"));
  await probing("defragmentation", () => invoke(member, "Maintenance/Defragment"));
  await probing("list after it", () => list(member));
});

export const backgroundDiskScenarios: readonly Scenario[] = [
  compaction,
  clusterCompaction,
  coldCache,
  { ...coldCompaction, runsOnce: true },
  { ...transfers, runsOnce: true },
  { ...backup, runsOnce: true, needsFlag: "--backup-url" },
  { ...scrub, runsOnce: true },
  { ...checkpoint, runsOnce: true },
];
