/**
 * Loads three members with etcd's own benchmark program, with mutual TLS on the client and peer
 * ports. The clients use all three endpoints. The program connects when it sends its first
 * requests, so the figures include the TLS handshakes.
 */

import { ETCD_BENCHMARK, runEtcdBenchmark, warmUpWithEtcdBenchmark } from "../etcd-benchmark.ts";
import { totalCpuMs } from "../process-usage.ts";
import { loadFigures, pidsOf, type Scenario } from "./scenario.ts";
import { startTlsCluster, type TlsClusterOptions } from "./tls-cluster.ts";

const CONNECTIONS = 100;
const RANGE_KEY = "key";
/** Three members and the client share the cores, so V8 takes this long to compile the hot code. */
const WARM_UP_MS = 6000;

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
  return {
    name: `mutual TLS ${name}`,
    needs: ETCD_BENCHMARK,
    async run(site) {
      const { durationMs, isQuick } = site.options;
      const { cluster, endpoints, clientFlags } = await startTlsCluster(site, load);
      const leader = await cluster.leader();
      const control = await leader.control();
      const putRangeKey = () =>
        control.invoke(
          "KV/Put",
          { key: Buffer.from(RANGE_KEY), value: Buffer.alloc(256) },
          { timeoutMs: 30_000 },
        );
      await putRangeKey();
      const args = [
        ...load.args,
        `--clients=${isQuick ? 10 : load.clients}`,
        `--conns=${isQuick ? 2 : CONNECTIONS}`,
        `--endpoints=${endpoints.join()}`,
        ...clientFlags,
      ];
      await warmUpWithEtcdBenchmark(args, isQuick ? 200 : WARM_UP_MS);
      // This also waits for the writes that the warm-up left in flight.
      await putRangeKey();
      const total = isQuick ? 200 : Math.round((load.nominalPerSecond * durationMs) / 1000);
      const beforeMs = totalCpuMs(pidsOf(cluster));
      const report = await runEtcdBenchmark([...args, `--total=${total}`]);
      return loadFigures(report, (1000 * (totalCpuMs(pidsOf(cluster)) - beforeMs)) / total);
    },
  };
}

const SMALL_PUTS: Load = { args: put(256), clients: 1000, nominalPerSecond: 50_000 };

export const mutualTlsScenarios: readonly Scenario[] = [
  scenario("put 256 B", SMALL_PUTS),
  scenario("put 256 B, shared port", { ...SMALL_PUTS, sharesPort: true }),
  scenario("put 8 KB", { args: put(8192), clients: 100, nominalPerSecond: 5000 }),
  scenario("range", { args: ["range", RANGE_KEY], clients: 1000, nominalPerSecond: 50_000 }),
];
