/**
 * Reads one key of one member with etcd's own benchmark program, over 1,000 connections without TLS.
 * The figures include the time to connect.
 */

import { RawClient } from "@kvorum/testkit";
import { ETCD_BENCHMARK, runEtcdBenchmark } from "../etcd-benchmark.ts";
import { totalCpuMs } from "../process-usage.ts";
import { loadFigures, type Scenario } from "./scenario.ts";

const KEY = "key";
/** The program has no time limit. It sends this many requests per millisecond of `durationMs`. */
const NOMINAL_PER_MS = 35;
const WARM_UP_REQUESTS = 15_000;

export const goClientRangeScenario: Scenario = {
  name: "Go client range 1000x1",
  needs: ETCD_BENCHMARK,
  async run(site) {
    const { durationMs, isQuick } = site.options;
    const member = await site.startMember();
    using control = await RawClient.connect({ port: member.clientPort });
    await control.invoke("KV/Put", { key: Buffer.from(KEY), value: Buffer.alloc(256) });
    const clients = isQuick ? 10 : 1000;
    const args = ["range", KEY, `--clients=${clients}`, `--conns=${clients}`];
    const read = (total: number) =>
      runEtcdBenchmark([...args, `--endpoints=${member.clientUrl}`, `--total=${total}`]);
    if (!isQuick) await read(WARM_UP_REQUESTS);
    const total = isQuick ? 200 : NOMINAL_PER_MS * durationMs;
    const beforeMs = totalCpuMs([member.pid!]);
    const report = await read(total);
    return loadFigures(report, (1000 * (totalCpuMs([member.pid!]) - beforeMs)) / total);
  },
};
