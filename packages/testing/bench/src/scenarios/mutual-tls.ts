/**
 * Loads three members with etcd's own benchmark program, with mutual TLS on the client and peer
 * ports. The clients use all three endpoints. The program connects when it sends its first
 * requests, so the figures include the TLS handshakes.
 */

import { findExecutable } from "@kvorum/testkit";
import {
  ETCD_BENCHMARK,
  GO_READERS,
  measureConnectedReads,
  runEtcdBenchmark,
} from "../etcd-benchmark.ts";
import { totalCpuMs } from "../process-usage.ts";
import {
  COLD_REQUESTS,
  coldFigures,
  loadFigures,
  pidsOf,
  type Scenario,
  WARM_UP_REQUESTS,
} from "./scenario.ts";
import { startTlsCluster, type TlsClusterOptions } from "./tls-cluster.ts";

const CONNECTIONS = 100;
const RANGE_KEY = "key";

interface Load extends TlsClusterOptions {
  readonly args: readonly string[];
  readonly clients: number;
  /** The program has no time limit. It sends this many requests per second of `durationMs`. */
  readonly nominalPerSecond: number;
}

function put(valueBytes: number): string[] {
  return ["put", "--key-size=16", "--key-space-size=100000", `--val-size=${valueBytes}`];
}

function scenario(name: string, load: Load): Scenario {
  const isRead = load.args[0] === "range";
  return {
    name: `mutual TLS ${name}`,
    needs: ETCD_BENCHMARK,
    findMissing: () =>
      isRead && findExecutable(GO_READERS) === null ? `${GO_READERS} on PATH` : null,
    async run(site) {
      const { durationMs, isQuick } = site.options;
      const { cluster, endpoints, clientFlags } = await startTlsCluster(site, load);
      const leader = await cluster.leader();
      const control = await leader.control();
      await control.invoke(
        "KV/Put",
        { key: Buffer.from(RANGE_KEY), value: Buffer.alloc(256) },
        { timeoutMs: 30_000 },
      );
      const flags = [
        `--clients=${isQuick ? 10 : load.clients}`,
        `--conns=${isQuick ? 2 : CONNECTIONS}`,
        `--endpoints=${endpoints.join()}`,
        ...clientFlags,
      ];
      const scaled = (count: number): number => (isQuick ? 200 : count);
      async function measure(count: number) {
        const beforeMs = totalCpuMs(pidsOf(cluster));
        const report = await runEtcdBenchmark([...load.args, ...flags, `--total=${count}`]);
        return loadFigures(report, (1000 * (totalCpuMs(pidsOf(cluster)) - beforeMs)) / count);
      }
      const cold = coldFigures(await measure(scaled(COLD_REQUESTS)));
      await measure(scaled(WARM_UP_REQUESTS - COLD_REQUESTS));
      const total = scaled(Math.round((load.nominalPerSecond * durationMs) / 1000));
      const figures = [...(await measure(total)), ...cold];
      if (isRead) {
        const p99Us = await measureConnectedReads([...flags, `--total=${total}`, RANGE_KEY]);
        figures.push({
          name: "p99 without handshakes",
          value: p99Us / 1000,
          unit: "ms",
          better: "less",
        });
      }
      return figures;
    },
  };
}

const SMALL_PUTS: Load = { args: put(256), clients: 1000, nominalPerSecond: 50_000 };

export const mutualTlsScenarios: readonly Scenario[] = [
  scenario("put 256 B", SMALL_PUTS),
  scenario("put 256 B, shared port", { ...SMALL_PUTS, sharesPort: true }),
  scenario("put 3 KB", { args: put(3072), clients: 100, nominalPerSecond: 8000 }),
  scenario("put 8 KB", { args: put(8192), clients: 100, nominalPerSecond: 5000 }),
  scenario("range", { args: ["range", RANGE_KEY], clients: 1000, nominalPerSecond: 50_000 }),
];
