/**
 * Measures Kvorum's plain HTTP API: single-key requests compared with etcd's JSON gateway, and
 * paginated listing of a large tree.
 */

import { SeededRandom } from "@kvorum/base";
import { LoadError, runLoad } from "../load-run.ts";
import { processUsage } from "../process-usage.ts";
import { httpRequest, runHttpLoad } from "./http-load.ts";
import { type Figure, latencyFigures, type Scenario } from "./scenario.ts";

const CONNECTIONS = 100;
const VALUE = "v".repeat(256);
const PAGE_ITEMS = 100;

const plainRequests = {
  put: (key: string) => httpRequest("PUT", `/api/v1/keys/${key}`, VALUE),
  get: (key: string) => httpRequest("GET", `/api/v1/keys/${key}`),
};
const gatewayRequests = {
  put: (key: string) =>
    httpRequest("POST", "/v3/kv/put", JSON.stringify({ key: btoa(key), value: btoa(VALUE) })),
  get: (key: string) => httpRequest("POST", "/v3/kv/range", JSON.stringify({ key: btoa(key) })),
};

/** Kvorum is measured through the plain API, and any other server through its JSON gateway. */
const keysScenario: Scenario = {
  name: "plain API keys",
  async run(site) {
    const { command, durationMs, isQuick, seed } = site.options;
    const member = await site.startMember();
    const port = member.clientPort;
    const keys = Array.from({ length: isQuick ? 100 : 10_000 }, (_, i) => `http/${i}`);
    const requests = command.isKvorum ? plainRequests : gatewayRequests;
    const random = new SeededRandom(seed);
    const cpuMs = (): number => processUsage(member.pid ?? 0)?.cpuMs ?? 0;
    const puts = keys.map(requests.put);
    let written = 0;
    while (written < puts.length) {
      const next = () => puts[written++ % puts.length]!;
      await runHttpLoad({ port, connections: CONNECTIONS, durationMs: 100, next, minBodyBytes: 1 });
    }
    const figures: Figure[] = [];
    for (const [name, list, minBodyBytes] of [
      ["GET", keys.map(requests.get), VALUE.length],
      ["PUT", puts, 1],
    ] as const) {
      const load = { port, connections: CONNECTIONS, next: () => random.pick(list), minBodyBytes };
      await runHttpLoad({ ...load, durationMs: isQuick ? 50 : 3000 });
      const startCpuMs = cpuMs();
      const result = await runHttpLoad({ ...load, durationMs });
      const cpu = ((cpuMs() - startCpuMs) * 1000) / result.count;
      figures.push(
        { name, value: result.perSecond, unit: "/s", better: "more" },
        { name: `${name}, server CPU for 1000`, value: cpu, unit: "ms", better: "less" },
        ...latencyFigures(name, result),
      );
    }
    return figures;
  },
};

/** etcd cannot list by delimiter, so there are no figures to compare with. */
const treeScenario: Scenario = {
  name: "plain API tree",
  runsOnce: true,
  async run(site) {
    const { command, durationMs, isQuick, seed } = site.options;
    if (!command.isKvorum) return [];
    const port = (await site.startMember()).clientPort;
    const [folders, keysCount] = isQuick ? [2, PAGE_ITEMS] : [200, 5000];
    const shape = { port, seed, keyBytes: 24, keysCount, valueBytes: 100 };
    for (let folder = 0; folder < folders; folder++) {
      const keyPrefix = `tree/${folder}/`;
      await runLoad({
        ...shape,
        kind: "prefill",
        keyPrefix,
        connections: 2,
        streams: 4,
        txnPuts: 100,
      });
    }
    const pages = async (prefix: string, items: number) => {
      const target = `/api/v1/range?prefix=${prefix}&delimiter=/&values=false`;
      const page = (await (await fetch(`http://127.0.0.1:${port}${target}`)).json()) as {
        entries: unknown[];
        prefixes: unknown[];
      };
      if (page.entries.length + page.prefixes.length !== Math.min(items, PAGE_ITEMS))
        throw new LoadError(`unexpected page: ${JSON.stringify(page)}`);
      const request = httpRequest("GET", target);
      return await runHttpLoad({
        port,
        connections: 1,
        durationMs,
        next: () => request,
        minBodyBytes: 1,
      });
    };
    const gets = () =>
      runLoad({
        ...shape,
        kind: "unary",
        operation: "range",
        keyPrefix: "tree/0/",
        connections: 1,
        streams: 1,
        warmUpMs: 0,
        durationMs,
        pageKeys: 1,
        indexing: true,
      });
    const figures = [
      ...latencyFigures("page of folders", await pages("tree/", folders)),
      ...latencyFigures("page of keys", await pages("tree/0/", keysCount)),
      ...latencyFigures("gRPC get alone", await gets()),
    ];
    const [during] = await Promise.all([gets(), pages("tree/", folders)]);
    return [...figures, ...latencyFigures("gRPC get during nonstop paging", during)];
  },
};

export const plainApiScenarios: readonly Scenario[] = [keysScenario, treeScenario];
