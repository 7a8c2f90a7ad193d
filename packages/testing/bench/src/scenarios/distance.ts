/**
 * Measures throughput through a follower if the members, or the client, are zones or regions apart.
 * Each load uses a single connection, so that per-connection windows and limits take effect.
 */

import { TcpRelay } from "@kvorum/testkit";
import { prefillPlan } from "../comparison.ts";
import { smallLoad } from "../load-plan.ts";
import { runLoadProcess } from "../load-process.ts";
import { CountingClient } from "./counting-client.ts";
import type { Figure, Scenario } from "./scenario.ts";

const LARGE_BYTES = 1_000_000;
const SMALL_KEYS = 20_000;

function scenario(side: "between members" | "to the client", roundTripMs: number): Scenario {
  return {
    name: `distance ${roundTripMs} ms ${side}`,
    async run(site) {
      const { durationMs, isQuick, seed } = site.options;
      const isClientFar = side === "to the client";
      const cluster = await site.startCluster([], isClientFar ? {} : { peerLink: { roundTripMs } });
      const { clientPort } = (await cluster.followers())[0]!.place;
      await using relay = isClientFar ? await TcpRelay.distant(clientPort, { roundTripMs }) : null;
      const port = relay?.port ?? clientPort;
      const figures: Figure[] = [];
      const add = (name: string, value: number) =>
        figures.push({ name, value, unit: "/s", better: "more" });
      const plan = {
        ...smallLoad({ operation: "put", port, seed }),
        streams: 500,
        warmUpMs: isQuick ? 0 : 1000,
        durationMs: Math.max(durationMs, 1000),
      };
      // The timed loads come last, so that both servers' snapshots have the same contents.
      const small = prefillPlan(clientPort, { ...plan, keysCount: isQuick ? 100 : SMALL_KEYS });
      await runLoadProcess({ ...small, connections: 2, streams: 500, txnPuts: 1 });
      const keysCount = isQuick ? 4 : 100;
      const large = prefillPlan(port, { seed, keysCount, valueBytes: LARGE_BYTES });
      add(
        "puts of 1 MB",
        (await runLoadProcess({ ...large, connections: 1, streams: 16, txnPuts: 1 })).perSecond,
      );
      const client = new CountingClient(port);
      site.onDispose(async () => client.close());
      const startMs = performance.now();
      await client.call("Maintenance/Snapshot", new Uint8Array(0), keysCount * LARGE_BYTES);
      figures.push({
        name: "snapshot download",
        value: performance.now() - startMs,
        unit: "ms",
        better: "less",
      });
      await runLoadProcess(prefillPlan(clientPort, plan));
      add("puts", (await runLoadProcess(plan)).perSecond);
      add("reads", (await runLoadProcess({ ...plan, operation: "range" })).perSecond);
      const watch = {
        streamsPerConnection: 1,
        watchersPerStream: 100,
        puts: isQuick ? 100 : 2000,
        putStreams: 100,
      };
      add(
        "watch events",
        (await runLoadProcess({ ...plan, ...watch, kind: "watch", keyPrefix: "hot/" })).perSecond,
      );
      return figures;
    },
  };
}

export const distanceScenarios: readonly Scenario[] = [
  scenario("between members", 2),
  scenario("between members", 70),
  scenario("to the client", 70),
];
