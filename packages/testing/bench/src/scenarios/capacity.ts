/**
 * The requests per second that one member serves with TLS: on one core, and in a model of four cores.
 * The client is h2load, because Go's client needs more CPU time than a member and would be the limit.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { etcdserverpb } from "@kvorum/proto";
import { freePorts, OpensslCa, TemporaryDirectory } from "@kvorum/testkit";
import { grpcFrame } from "../h2load.ts";
import { LoadError } from "../load-run.ts";
import { acceptsFlag, benchFlags } from "../server-flags.ts";
import { canLimitThreads, withCpuLimits } from "./cpu-limits.ts";
import { type Figure, pidsOf, type Scenario, ScenarioSite, WARM_UP_REQUESTS } from "./scenario.ts";

/** One core of the model, as a share of a real one. Four of them and the client fit on a small host. */
const MODEL_CORE = 0.15;
const MODEL_CORES = 4;
const HTTP_URLS_FLAG = "--listen-client-http-urls";
const LIST_KEYS = 50;
/** Before a load is measured, each of its streams completes about this many calls. */
const SETTLING_CALLS = 10;
const POLL_MS = 250;
const STALL_MS = 60_000;

const bytes = (text: string): Buffer => Buffer.from(text);
const put = (key: string, valueBytes: number) => ({
  key: bytes(key),
  value: Buffer.alloc(valueBytes, "v"),
});
const REQUESTS = {
  get: ["Range", etcdserverpb.encodeRangeRequest({ key: bytes("one") })],
  "list of 50 kB": [
    "Range",
    etcdserverpb.encodeRangeRequest({ key: bytes("list/"), rangeEnd: bytes("list0") }),
  ],
  "put 256 B": ["Put", etcdserverpb.encodePutRequest(put("small", 256))],
  "put 3 kB": ["Put", etcdserverpb.encodePutRequest(put("large", 3000))],
} as const;

type Load = readonly [request: keyof typeof REQUESTS, connections: number, streams: number];

const MODEL_LOADS: readonly Load[] = [
  ["get", 100, 10],
  ["get", 500, 1],
  ["put 256 B", 100, 10],
  ["put 256 B", 500, 1],
];
const CORE_LOADS: readonly Load[] = [
  ...MODEL_LOADS,
  ["get", 1, 1],
  ["list of 50 kB", 10, 4],
  ["put 256 B", 1, 1],
  ["put 3 kB", 10, 10],
];

interface Placement {
  /** The commands that start the member and the client. */
  readonly memberPrefix: readonly [string, ...string[]];
  readonly clientPrefix: readonly string[];
  readonly flags: readonly string[];
}

/** Starts and warms up a member. `measure` returns the throughput of a load. */
async function startMember(outer: ScenarioSite, { memberPrefix, clientPrefix, flags }: Placement) {
  const { command, isQuick, durationMs } = outer.options;
  const directory = TemporaryDirectory.create({ name: "bench-capacity" });
  outer.onDispose(async () => directory.remove());
  const { cert, key } = new OpensslCa(directory.path).issue({
    name: "member",
    commonName: "member",
    alternativeNames: "IP:127.0.0.1",
  });
  const argv = [...memberPrefix, ...command.argv] as const;
  const site = new ScenarioSite({ ...outer.options, command: { ...command, argv } });
  outer.onDispose(() => site.dispose());
  const metricsUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const cluster = await site.startCluster(
    [
      ...benchFlags(command),
      ...[`--cert-file=${cert}`, `--key-file=${key}`, "--peer-auto-tls"],
      `--listen-metrics-urls=${metricsUrl}`,
      // On a port that also serves HTTP, Go etcd selects a slower gRPC server.
      ...(acceptsFlag(command, HTTP_URLS_FLAG) ? [`${HTTP_URLS_FLAG}=https://127.0.0.1:0`] : []),
      ...flags,
    ],
    { size: 1, hasTls: true },
  );
  const member = cluster.members[0]!;
  const control = await member.control();
  await control.invoke("KV/Put", put("one", 256), { timeoutMs: STALL_MS });
  for (let i = 0; i < LIST_KEYS; i++) {
    await control.invoke("KV/Put", put(`list/${i}`, 1000), { timeoutMs: STALL_MS });
  }

  /** h2load would count a gRPC error as a success, so the member's count is used. */
  async function succeeded(method: string): Promise<{ count: number; atMs: number }> {
    const page = await (await fetch(`${metricsUrl}/metrics`)).text();
    const line = RegExp(
      `^grpc_server_handled_total\\{grpc_code="OK",grpc_method="${method}".* (\\S+)$`,
      "m",
    );
    return { count: Number(line.exec(page)?.[1] ?? 0), atMs: performance.now() };
  }

  /** @param limited - runs the measurement, once the connections are open. */
  async function measure(
    [request, connections, streams]: Load,
    {
      settlingCalls = SETTLING_CALLS * connections * streams,
      windowMs = durationMs,
      limited = (work: () => Promise<number>) => work(),
    } = {},
  ): Promise<number> {
    const [method, message] = REQUESTS[request];
    const body = join(directory.path, "body");
    writeFileSync(body, grpcFrame(message));
    let last = await succeeded(method);
    const target = last.count + (isQuick ? 10 : settlingCalls);
    const [program, ...args] = [
      ...clientPrefix,
      "h2load",
      // With h2load's default groups, the two servers would select different curves.
      "--groups=X25519",
      `--clients=${isQuick ? 1 : connections}`,
      `--max-concurrent-streams=${streams}`,
      "--duration=3600",
      `--data=${body}`,
      "--header=content-type: application/grpc",
      "--header=te: trailers",
      `${member.tlsClientUrl}/etcdserverpb.KV/${method}`,
    ];
    const client = spawn(program, args, { stdio: "ignore" });
    const exited = once(client, "exit");
    try {
      while (last.count < target) {
        await sleep(POLL_MS);
        const next = await succeeded(method);
        if (next.count > last.count) last = next;
        else if (client.exitCode !== null || next.atMs - last.atMs > STALL_MS) {
          throw new LoadError(`no ${request} succeeds\n${cluster.logs()}`);
        }
      }
      return await limited(async () => {
        const before = await succeeded(method);
        await sleep(windowMs);
        const after = await succeeded(method);
        if (client.exitCode !== null) throw new LoadError("h2load lost its connections");
        return (1000 * (after.count - before.count)) / (after.atMs - before.atMs);
      });
    } finally {
      client.kill("SIGKILL");
      await exited;
    }
  }

  for (const request of ["put 256 B", "get"] as const) {
    await measure([request, 50, 4], { settlingCalls: WARM_UP_REQUESTS / 2, windowMs: 0 });
  }
  return { pids: pidsOf(cluster), measure };
}

function figureOf([request, connections, streams]: Load, value: number): Figure {
  return { name: `${request} ${connections}x${streams}`, value, unit: "/s", better: "more" };
}

/** The first two CPUs that this process may use. */
function twoCpus(): [string, string] | null {
  if (process.platform !== "linux") return null;
  const status = readFileSync("/proc/self/status", "latin1");
  const [, first, separator, next] = /^Cpus_allowed_list:\s*(\d+)([,-])(\d+)/m.exec(status) ?? [];
  return first === undefined
    ? null
    : [first, separator === "-" ? String(Number(first) + 1) : next!];
}

export const capacityScenarios: readonly Scenario[] = [
  {
    name: "per core",
    needs: "h2load",
    findMissing: () => (twoCpus() === null ? "Linux and two CPUs" : null),
    async run(site) {
      const [memberCpu, clientCpu] = twoCpus()!;
      const { measure } = await startMember(site, {
        memberPrefix: ["taskset", "-c", memberCpu],
        clientPrefix: ["taskset", "-c", clientCpu],
        flags: [],
      });
      const figures: Figure[] = [];
      for (const load of CORE_LOADS) figures.push(figureOf(load, await measure(load)));
      return figures;
    },
  },
  {
    name: "model of four cores",
    needs: "h2load",
    needsFlag: "--io-threads",
    findMissing: () => (canLimitThreads() ? null : "root and the CPU controller of cgroup v1"),
    async run(site) {
      const { isKvorum } = site.options.command;
      const { pids, measure } = await startMember(site, {
        memberPrefix: ["env", `GOMAXPROCS=${MODEL_CORES}`],
        clientPrefix: [],
        flags: isKvorum ? [`--io-threads=${MODEL_CORES - 1}`] : [],
      });
      // Go moves its work between threads, so only its total is limited, which favors it.
      const threadCores = isKvorum ? MODEL_CORE : undefined;
      const limited = (work: () => Promise<number>): Promise<number> =>
        withCpuLimits(pids, MODEL_CORES * MODEL_CORE, work, { threadCores });
      const figures: Figure[] = [];
      for (const load of MODEL_LOADS)
        figures.push(figureOf(load, await measure(load, { limited })));
      return figures;
    },
  },
];
