/**
 * Go clients arrive together at a follower with a CPU limit, time out and retry. Each storm is sized
 * by the server's measured cost per client, so that all servers face the same overload.
 */

import type { KeyType } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import { openFilesLimit, startPreciseCpuMeter } from "../process-usage.ts";
import { cpuLimitsRoot, withCpuLimits } from "./cpu-limits.ts";
import { startLineClient } from "./line-client.ts";
import { pidsOf, type Scenario } from "./scenario.ts";
import { startTlsCluster } from "./tls-cluster.ts";

/** `.ci/run` builds it from the test kit's peers/go-client/storm. */
export const CLIENT = "etcd-go-storm";
const CORES = 0.25;
const TIMEOUT_MS = 2000;
/** The work of a storm, and the time that it may last, in timeouts. */
const WORK_TIMEOUTS = 5;
const MAX_TIMEOUTS = 15;
/** The cost is measured in rounds of about this much CPU time. All but the last are a warm-up. */
const SAMPLE_CPU_MS = 500;
const SAMPLE_ROUNDS = 3;
const SAMPLE_TIMEOUT_MS = 60_000;
const MIN_CLIENTS = 4;
const MIN_OPEN_FILES = 16_384;

interface Storm {
  readonly keyType?: KeyType;
  readonly users?: "one" | "distinct";
  readonly clientFlags?: readonly string[];
}

const STORMS: Readonly<Record<string, Storm>> = {
  "RSA handshakes": { keyType: "RSA-2048" },
  "ECDSA handshakes": {},
  "one address": { keyType: "RSA-2048", clientFlags: ["--one-address"] },
  "one user": { users: "one", clientFlags: ["--login"] },
  "distinct users": { users: "distinct", clientFlags: ["--login"] },
  lists: { clientFlags: ["--list-keys=4000"] },
};

interface Outcome {
  readonly served: number;
  readonly elapsedMs: number;
  readonly endedWatches: number;
  readonly elections: number;
}

export function findMissing(): string | null {
  if (cpuLimitsRoot() === null) return "CPU limits (root, and a writable cgroup CPU controller)";
  return openFilesLimit() < MIN_OPEN_FILES ? `ulimit -n of ${MIN_OPEN_FILES}` : null;
}

export const stormRecoveryScenarios: readonly Scenario[] = Object.entries(STORMS).map(
  ([name, { keyType = "P-256", users, clientFlags: stormFlags = [] }]) => ({
    name: `tls storm recovery, ${name}`,
    needs: CLIENT,
    findMissing,
    async run(site) {
      const { isQuick } = site.options;
      const { cluster, clientFlags } = await startTlsCluster(site, { keyType });
      const target = (await cluster.followers())[0]!;
      const args = [...clientFlags, ...stormFlags, target.tlsClientUrl!];
      const send = startLineClient(site, CLIENT, args);
      const prepare = (count: number, isNewUser: boolean) =>
        send(`${count} ${users === "distinct" ? count : Number(isNewUser)}`);
      const run = async (timeoutMs: number) =>
        JSON.parse(await send(`${timeoutMs} ${MAX_TIMEOUTS * timeoutMs}`)) as Outcome;

      let costMs = Number.POSITIVE_INFINITY;
      const clientsFor = (cpuMs: number) => Math.max(MIN_CLIENTS, Math.round(cpuMs / costMs));
      for (let round = 0; round < (isQuick ? 0 : SAMPLE_ROUNDS); round++) {
        const count = clientsFor(SAMPLE_CPU_MS);
        await prepare(count, round === 0);
        const cpuMs = startPreciseCpuMeter([target.pid!]);
        const { served } = await run(SAMPLE_TIMEOUT_MS);
        if (served < count) throw new LoadError(`only ${served} of ${count} clients were served`);
        costMs = cpuMs() / count;
      }

      const count = clientsFor(WORK_TIMEOUTS * TIMEOUT_MS * CORES);
      await prepare(count, true);
      const outcome = await withCpuLimits(pidsOf(cluster), CORES, () => run(TIMEOUT_MS));
      const unserved = 100 * (1 - outcome.served / count);
      return [
        { name: "clients", value: count, unit: "count", better: "more" },
        { name: "unserved", value: unserved, unit: "%", better: "less" },
        { name: "duration", value: outcome.elapsedMs / 1000, unit: "s", better: "less" },
        { name: "ended watches", value: outcome.endedWatches, unit: "count", better: "less" },
        { name: "elections", value: outcome.elections, unit: "count", better: "less" },
      ];
    },
  }),
);
