/**
 * Kills the leader of a three-member cluster with SIGKILL and measures how long writes are
 * interrupted. The members use default timeouts.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "@kvorum/library";
import type { Cluster, ClusterMember } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import type { Scenario } from "./scenario.ts";

const PROBE_INTERVAL_MS = 5;
const LIMIT_MS = 30_000;
/** How long to write before the kill, so that all streams are established and the code is warm. */
const WARM_UP_MS = 1000;
const put = { key: Buffer.from("failover"), value: Buffer.from("value") };

export const failoverScenario: Scenario = {
  name: "failover",
  async run(site) {
    const { probe, client } = await killLeader(await site.startCluster());
    return [
      { name: "next acknowledged write", value: probe, unit: "ms", better: "less" },
      { name: "next write of a Node client", value: client, unit: "ms", better: "less" },
    ];
  },
};

async function killLeader(cluster: Cluster): Promise<{ probe: number; client: number }> {
  const leader = await cluster.leader();
  const survivors = await cluster.followers();
  const client = new Etcd({ endpoints: cluster.members.map(({ clientUrl }) => clientUrl) });
  try {
    const warmUntilMs = performance.now() + WARM_UP_MS;
    while (performance.now() < warmUntilMs) await client.put("failover", "value");
    await Promise.all(survivors.map((member) => member.control()));
    const killedMs = performance.now();
    await leader.kill();
    const [probedMs, writtenMs] = await Promise.all([probe(survivors), writeWithRetries(client)]);
    return { probe: probedMs - killedMs, client: writtenMs - killedMs };
  } finally {
    await client.close();
  }
}

/**
 * Returns the time at which the first write was acknowledged. Probes run concurrently, because a
 * probe that is forwarded to the dead leader gets no timely response.
 */
async function probe(members: readonly ClusterMember[]): Promise<number> {
  const clients = await Promise.all(members.map((member) => member.control()));
  const untilMs = performance.now() + LIMIT_MS;
  let acknowledgedMs: number | null = null;
  let lastError: unknown = null;
  while (acknowledgedMs === null) {
    if (performance.now() > untilMs) throw new LoadError("no failover", { cause: lastError });
    for (const client of clients) {
      client.invoke("KV/Put", put, { timeoutMs: LIMIT_MS }).then(
        () => (acknowledgedMs ??= performance.now()),
        (error: unknown) => (lastError = error),
      );
    }
    await sleep(PROBE_INTERVAL_MS);
  }
  return acknowledgedMs;
}

/**
 * Writes as an application would, sending one request at a time and retrying on failure. Returns
 * the time at which the write was acknowledged.
 */
async function writeWithRetries(client: Etcd): Promise<number> {
  const untilMs = performance.now() + LIMIT_MS;
  for (;;) {
    try {
      await client.put("failover", "value");
      return performance.now();
    } catch (error) {
      if (performance.now() > untilMs) throw new LoadError("no failover", { cause: error });
    }
  }
}
