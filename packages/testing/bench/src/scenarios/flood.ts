/**
 * One caller floods a member while a second caller reads, writes and renews a lease. Kvorum runs with
 * limits. Go etcd has none.
 */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { etcdserverpb } from "@kvorum/proto";
import { RawClient, TemporaryDirectory } from "@kvorum/testkit";
import { LatencyHistogram } from "../latency-histogram.ts";
import type { FloodOptions } from "./flood-thread.ts";
import type { Figure, Scenario } from "./scenario.ts";

/** The second caller has its own loopback address, which makes it a separate caller. */
const VICTIM_ADDRESS = "127.0.0.2";
const LIMITS = `mode: enforce
callers:
  - {user: "*", writes-per-second: 500, reads-per-second: 1000, read-bytes-per-second: 5MiB, max-watches: 10000}
  - {address: ${VICTIM_ADDRESS}}
`;
/** The flood's range is 1 MB. */
const RANGE_KEYS = 1000;
const VALUE = Buffer.alloc(1000);
const LEASE_TTL_SECONDS = 2;
const RENEWAL_INTERVAL_MS = 600;
const REQUEST_INTERVAL_MS = 2;
const TIMEOUT = { timeoutMs: 120_000 };

export const floodScenario: Scenario = {
  name: "flood",
  needsFlag: "--limits-file",
  async run(site) {
    const { command, directory: parent, isQuick } = site.options;
    // A lease can expire only in a measurement that is longer than its TTL.
    const durationMs = Math.max(site.options.durationMs, isQuick ? 0 : 1500 * LEASE_TTL_SECONDS);
    using directory = TemporaryDirectory.create({ name: "bench-flood", parent });
    const file = join(directory.path, "limits.yml");
    writeFileSync(file, LIMITS);
    const member = await site.startMember(command.isKvorum ? [`--limits-file=${file}`] : []);
    const port = member.clientPort;
    using victim = await RawClient.connect({ port, localAddress: VICTIM_ADDRESS });
    for (let i = 0; i < (isQuick ? 10 : RANGE_KEYS); i++) {
      await victim.invoke("KV/Put", { key: Buffer.from(`range/${i}`), value: VALUE });
    }
    await measure(victim, durationMs / 3);
    const idle = await measure(victim, durationMs);
    const figures: Figure[] = [
      { name: "idle, p99", value: idle.p99Ms, unit: "ms", better: "less" },
    ];
    for (const kind of ["puts", "large ranges", "new watches"] as const) {
      const workerData: FloodOptions = { port, kind, concurrency: isQuick ? 2 : 500 };
      const flood = new Worker(new URL("./flood-thread.ts", import.meta.url), { workerData });
      site.onDispose(async () => void (await flood.terminate()));
      await once(flood, "message");
      const { p99Ms, lostLeases } = await measure(victim, durationMs);
      await flood.terminate();
      figures.push(
        { name: `${kind}, p99`, value: p99Ms, unit: "ms", better: "less" },
        {
          name: `${kind}, p99 per 100 when idle`,
          value: (100 * p99Ms) / idle.p99Ms,
          unit: "count",
          better: "less",
        },
        { name: `${kind}, lost leases`, value: lostLeases, unit: "count", better: "less" },
      );
      // Let the member finish the requests of the closed connections.
      await sleep(isQuick ? 0 : 2000);
    }
    return figures;
  },
};

/** Alternates between puts and gets, while it keeps a lease alive. */
async function measure(client: RawClient, durationMs: number) {
  const { ID } = await client.invoke<etcdserverpb.LeaseGrantResponse>(
    "Lease/LeaseGrant",
    { TTL: LEASE_TTL_SECONDS },
    TIMEOUT,
  );
  const renewals = client.stream("/etcdserverpb.Lease/LeaseKeepAlive", {
    onMessage() {},
    onEnd() {},
  });
  const renewal = etcdserverpb.encodeLeaseKeepAliveRequest({ ID });
  const timer = setInterval(() => renewals.send(renewal), RENEWAL_INTERVAL_MS);
  const histogram = new LatencyHistogram();
  const key = Buffer.from("victim");
  try {
    for (
      let count = 0, endMs = performance.now() + durationMs;
      performance.now() < endMs;
      count++
    ) {
      const startMs = performance.now();
      await client.invoke(count % 2 === 0 ? "KV/Put" : "KV/Range", { key }, TIMEOUT);
      histogram.record((performance.now() - startMs) * 1000);
      await sleep(REQUEST_INTERVAL_MS);
    }
    const { TTL } = await client.invoke<etcdserverpb.LeaseTimeToLiveResponse>(
      "Lease/LeaseTimeToLive",
      { ID },
      TIMEOUT,
    );
    return { p99Ms: histogram.percentileUs(0.99) / 1000, lostLeases: Number(TTL < 0) };
  } finally {
    clearInterval(timer);
    renewals.cancel();
  }
}
