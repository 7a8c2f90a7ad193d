/**
 * Repeatedly reads whole prefixes while small requests run concurrently. Measures the read rate,
 * the latency of the small requests, and memory. Runs against a single member, and against the
 * leader of a three-member cluster on a busy host. Also lists many keys and measures the highest
 * latency of a concurrent get.
 *
 * The readers run in this process. The puts and gets run in separate processes.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { MemberProcess } from "@kvorum/testkit";
import type { LoadResult, UnaryPlan } from "../load-plan.ts";
import { runLoadProcess } from "../load-process.ts";
import { processUsage } from "../process-usage.ts";
import { BUSY_LOOPS } from "./busy-loops.ts";
import { startBystanders } from "./bystanders.ts";
import { CountingClient, type PrefixRead } from "./counting-client.ts";
import { type Figure, latencyFigures, type Scenario, type ScenarioSite } from "./scenario.ts";

const READERS = 2;
const KEY_BYTES = 24;
const PREFIX = "large/";
const SMALL_KEYS = { keyPrefix: "small/", keysCount: 1000, valueBytes: 100 };
const MB = 1_000_000;
/** How long small gets are sent while the keys are being listed. */
const LIST_MS = 8000;
/** Duration multiplier for the leader scenarios: `--seconds 120` runs for ten minutes. */
const LEADER_TIMES = 5;
const LEADER_WRITERS = 10;
const STATUS_LIMIT_MS = 60_000;

/** Describes the data under the prefix and how it is read. */
interface Content {
  readonly keysCount: number;
  readonly valueBytes: number;
  readonly keysOnly: boolean;
}

interface Target {
  readonly clientPort: number;
  readonly pid: number | null;
}

const manyKeys: Content = { keysCount: 600_000, valueBytes: 10, keysOnly: true };

function values(megabytes: number): Content {
  const valueBytes = 1000;
  return { keysCount: (megabytes * MB) / valueBytes, valueBytes, keysOnly: false };
}

/** Fills the store and returns a read request for everything under the prefix. */
async function fill(site: ScenarioSite, port: number, content: Content): Promise<PrefixRead> {
  const { isQuick, seed } = site.options;
  const { valueBytes, keysOnly } = content;
  const keysCount = isQuick ? 2000 : content.keysCount;
  for (const keys of [{ keyPrefix: PREFIX, keysCount, valueBytes }, SMALL_KEYS]) {
    await runLoadProcess({
      kind: "prefill",
      port,
      seed,
      keyBytes: KEY_BYTES,
      ...keys,
      connections: 4,
      streams: 4,
      txnPuts: 100,
    });
  }
  return { prefix: PREFIX, keysOnly, leastBytes: keysCount * (keysOnly ? KEY_BYTES : valueBytes) };
}

async function filledMember(
  site: ScenarioSite,
  content: Content,
): Promise<{ member: MemberProcess; read: PrefixRead }> {
  const member = await site.startMember();
  const read = await fill(site, member.clientPort, content);
  // Restart so that reads hit a reopened store rather than freshly written data.
  await member.restart();
  return { member, read };
}

function warmUpMsOf(site: ScenarioSite): number {
  return site.options.isQuick ? 50 : 1000;
}

function smallRequests(
  site: ScenarioSite,
  load: Pick<UnaryPlan, "port" | "operation" | "connections" | "durationMs">,
): Promise<LoadResult> {
  return runLoadProcess({
    kind: "unary",
    seed: site.options.seed,
    keyBytes: KEY_BYTES,
    ...SMALL_KEYS,
    ...load,
    streams: 1,
    warmUpMs: warmUpMsOf(site),
    pageKeys: 1,
    indexing: true,
  });
}

/** Runs large reads and all kinds of small requests concurrently. */
async function sideBySide(
  site: ScenarioSite,
  target: Target,
  { read, writers, durationMs }: { read: PrefixRead; writers: number; durationMs: number },
): Promise<Figure[]> {
  const port = target.clientPort;
  const end = new AbortController();
  const bystanders = await startBystanders(port, end.signal);
  const small = Promise.all([
    smallRequests(site, { port, operation: "put", connections: writers, durationMs }),
    smallRequests(site, { port, operation: "range", connections: 1, durationMs }),
  ]).finally(() => end.abort());
  const figures = await Promise.all([
    readMeanwhile(target, read, end.signal),
    small.then(([puts, gets]): Figure[] => [
      // The puts and gets run in a closed loop, so the faster they are, the more CPU time they take
      // from the large reads.
      { name: "puts and gets", value: puts.perSecond + gets.perSecond, unit: "/s", better: "more" },
      ...latencyFigures("put", puts),
      ...latencyFigures("get", gets),
    ]),
    bystanders.figures,
  ]);
  return figures.flat();
}

async function readMeanwhile(
  target: Target,
  read: PrefixRead,
  over: AbortSignal,
): Promise<Figure[]> {
  let bytes = 0;
  let residentBytes = 0;
  const startedMs = performance.now();
  const readOn = async (): Promise<void> => {
    const reader = new CountingClient(target.clientPort);
    try {
      while (!over.aborted) {
        const responseBytes = await reader.read(read);
        bytes += responseBytes;
        residentBytes = Math.max(residentBytes, processUsage(target.pid ?? 0)?.residentBytes ?? 0);
      }
    } finally {
      reader.close();
    }
  };
  await Promise.all(Array.from({ length: READERS }, readOn));
  const seconds = (performance.now() - startedMs) / 1000;
  return [
    { name: "read", value: bytes / MB / seconds, unit: "MB/s", better: "more" },
    { name: "memory", value: residentBytes / MB, unit: "MB", better: "less" },
  ];
}

function memberScenario(megabytes: number): Scenario {
  return {
    name: `large reads of ${megabytes} MB`,
    async run(site) {
      const { member, read } = await filledMember(site, values(megabytes));
      const leastMs = site.options.isQuick ? 0 : megabytes * 40;
      const durationMs = Math.max(site.options.durationMs, leastMs);
      return await sideBySide(site, member, { read, writers: 1, durationMs });
    },
  };
}

function leaderScenario(what: string, content: Content): Scenario {
  return {
    name: `busy leader, ${what}`,
    async run(site) {
      const { isQuick } = site.options;
      const cluster = await site.startCluster();
      const read = await fill(site, (await cluster.leader()).place.clientPort, content);
      const leader = await cluster.leader();
      const before = await leader.status(STATUS_LIMIT_MS);
      site.startBusyLoops(isQuick ? 0 : BUSY_LOOPS);
      const durationMs = site.options.durationMs * (isQuick ? 1 : LEADER_TIMES);
      const target = { clientPort: leader.place.clientPort, pid: leader.pid };
      const figures = await sideBySide(site, target, { read, writers: LEADER_WRITERS, durationMs });
      const after = await (await cluster.leader()).status(STATUS_LIMIT_MS);
      const elections = after.raftTerm - before.raftTerm;
      return [...figures, { name: "elections", value: elections, unit: "count", better: "less" }];
    },
  };
}

const listScenario: Scenario = {
  name: "list of 600000 keys",
  async run(site) {
    const { member, read } = await filledMember(site, manyKeys);
    const port = member.clientPort;
    const durationMs = site.options.isQuick ? site.options.durationMs : LIST_MS;
    const reader = new CountingClient(port);
    let isDone = false;
    const gets = smallRequests(site, {
      port,
      operation: "range",
      connections: 1,
      durationMs,
    }).finally(() => {
      isDone = true;
    });
    // Wait for the gets to finish warming up, so that their measurement includes the first list.
    await sleep(2 * warmUpMsOf(site));
    const startedMs = performance.now();
    let lists = 0;
    do {
      await reader.read(read);
      lists++;
    } while (!isDone);
    const listMs = (performance.now() - startedMs) / lists;
    reader.close();
    const { p99Us, maxUs } = await gets;
    return [
      { name: "list", value: listMs, unit: "ms", better: "less" },
      { name: "concurrent get, p99", value: p99Us / 1000, unit: "ms", better: "less" },
      { name: "longest concurrent get", value: maxUs / 1000, unit: "ms", better: "less" },
    ];
  },
};

export const largeReadScenarios: readonly Scenario[] = [
  ...[20, 200, 1000].map(memberScenario),
  listScenario,
  leaderScenario("reads of 320 MB", values(320)),
  leaderScenario("lists of 600000 keys", manyKeys),
];
