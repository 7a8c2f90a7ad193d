/**
 * Three large members take 3,000 conditional updates a second for `--seconds`, with watches. As in
 * Kubernetes, each compaction is at the revision of the previous round. One follower is killed for a
 * fifteenth of the run, and the leader is defragmented later.
 */

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { etcdserverpb } from "@kvorum/proto";
import { type ClusterMember, RawConnection } from "@kvorum/testkit";
import { LatencyHistogram } from "../latency-histogram.ts";
import { LoadError } from "../load-run.ts";
import { keyOf } from "../request-bodies.ts";
import { prefixRange } from "./counting-client.ts";
import {
  anonymousMegabytes,
  Figures,
  fill,
  hashOf,
  invoke,
  LARGE_FLAGS,
  reached,
  requireEqual,
  revisionOf,
  SHAPE,
} from "./large-store-fixture.ts";
import type { Scenario, SiteOptions } from "./scenario.ts";

const WRITES_PER_SECOND = 3000;
/** At this limit, writes that are due are skipped, which lowers the reported rate. */
const MAX_IN_FLIGHT = 3000;
/** Failed writes and those that take this long are logged, at most one per interval. */
const SLOW_MS = 1000;
const LOG_INTERVAL_MS = 3000;
const KEY_WATCHERS = 1000;
/** A prime that scatters consecutive updates over the keys. */
const STRIDE = 7919;

export const largeStoreSoakScenario: Scenario = {
  name: "large store soak",
  runsOnce: true,
  async run(site) {
    const { durationMs } = site.options;
    const cluster = await site.startCluster(LARGE_FLAGS);
    const { members } = cluster;
    await fill(site, await cluster.leader());
    const leader = await cluster.leader();
    const [endpoint, killed] = (await cluster.followers()) as [ClusterMember, ClusterMember];
    const converge = async (): Promise<void> => {
      const revision = Math.max(...(await Promise.all(members.map(revisionOf))));
      await Promise.all(members.map((member) => reached(member, revision)));
    };
    await converge();
    // This also reads the stores into the page cache.
    requireEqual(await Promise.all(members.map(hashOf)));
    const connect = async (): Promise<RawConnection> => {
      const connection = await RawConnection.connect({ port: endpoint.place.clientPort });
      site.onDispose(async () => connection.destroy());
      return connection;
    };
    const watches = watch(await connect());
    const figures = new Figures(site);
    const snapshotsBefore = snapshotsCount(members);
    let peakMegabytes = 0;
    const sampler = setInterval(() => {
      peakMegabytes = Math.max(peakMegabytes, ...members.map(anonymousMegabytes));
    }, 200);
    site.onDispose(async () => clearInterval(sampler));

    const startMs = performance.now();
    const at = (share: number) =>
      sleep(Math.max(0, startMs + share * durationMs - performance.now()));
    const compact = async (): Promise<void> => {
      let [compacted, revision] = [0, await revisionOf(endpoint)];
      for (const share of [0.2, 0.5, 0.8]) {
        await at(share);
        const current = await revisionOf(endpoint);
        if (revision > compacted) await invoke(endpoint, "KV/Compact", { revision });
        [compacted, revision] = [revision, current];
      }
    };
    const disturb = async (): Promise<void> => {
      await at(0.3);
      await killed.kill();
      await sleep(durationMs / 15);
      killed.launch();
      await figures.time("restart and catch-up", async () =>
        reached(killed, await revisionOf(endpoint)),
      );
      await at(0.65);
      await figures.time("defragmentation", () => invoke(leader, "Maintenance/Defragment"));
    };
    const [writes] = await Promise.all([
      write(await connect(), site.options),
      compact(),
      disturb(),
    ]);
    figures.add("writes", (1000 * writes.succeeded) / durationMs, "/s");
    figures.add("failed writes", writes.failed, "count");
    figures.add("p99", writes.latencies.percentileUs(0.99) / 1000, "ms");
    figures.add("longest write", writes.longestMs, "ms");
    figures.add("peak memory of a member", peakMegabytes, "MB");
    await converge();
    figures.add("snapshots", snapshotsCount(members) - snapshotsBefore, "count");
    if (watches.failure !== null) throw new LoadError(watches.failure);
    requireEqual(await Promise.all(members.map(hashOf)));
    return figures.list;
  },
};

function snapshotsCount(members: readonly ClusterMember[]): number {
  const logs = members.map(({ logPath }) => readFileSync(logPath, "latin1")).join("");
  return logs.split('"sending database snapshot"').length - 1;
}

/** Watches all keys, like an API server's cache, and some individual keys. */
function watch(connection: RawConnection): { failure: string | null } {
  const state: { failure: string | null } = { failure: null };
  const stream = connection.open(connection.template("/etcdserverpb.Watch/Watch"), {
    message: () => {},
    ended: (status, message) => {
      state.failure = `the watch stream closed with status ${status}: ${message}`;
    },
  });
  const keys = Array.from({ length: KEY_WATCHERS }, (_, i) => ({ key: keyOf(SHAPE, i) }));
  for (const range of [prefixRange(SHAPE.keyPrefix), ...keys]) {
    const request = etcdserverpb.encodeWatchRequest({ createRequest: { ...range, prevKv: true } });
    connection.send(stream, request, { endStream: false });
  }
  return state;
}

/** Sends updates at a fixed rate, without waiting for earlier responses. */
async function write(connection: RawConnection, options: SiteOptions) {
  const { durationMs, largeKeys: keysCount, largeValueBytes } = options;
  const template = connection.template("/etcdserverpb.KV/Txn");
  const value = Buffer.alloc(largeValueBytes, "v");
  const result = {
    latencies: new LatencyHistogram(),
    longestMs: 0,
    succeeded: 0,
    failed: 0,
  };
  const perSecond = options.isQuick ? 100 : WRITES_PER_SECOND;
  let inFlight = 0;
  let loggedMs = Number.NEGATIVE_INFINITY;
  const send = (key: Uint8Array): void => {
    const { CompareResult, CompareTarget } = etcdserverpb;
    const request = etcdserverpb.encodeTxnRequest({
      compare: [{ key, target: CompareTarget.MOD, result: CompareResult.GREATER, modRevision: 0n }],
      success: [{ requestPut: { key, value } }],
      failure: [{ requestRange: { key } }],
    });
    const sentMs = performance.now();
    inFlight++;
    connection.unary(template, request, {
      message: () => {},
      ended: (status, message) => {
        const latencyMs = performance.now() - sentMs;
        inFlight--;
        result.latencies.record(1000 * latencyMs);
        result.longestMs = Math.max(result.longestMs, latencyMs);
        result[status === 0 ? "succeeded" : "failed"]++;
        if (status === 0 && latencyMs < SLOW_MS) return;
        if (performance.now() - loggedMs < LOG_INTERVAL_MS) return;
        loggedMs = performance.now();
        options.log(
          `  a write took ${latencyMs.toFixed(0)} ms${status === 0 ? "" : `: ${message}`}`,
        );
      },
    });
  };
  const startMs = performance.now();
  for (let due = 0; performance.now() - startMs < durationMs; await sleep(5)) {
    const count = ((performance.now() - startMs) * perSecond) / 1000;
    for (; due < count; due++)
      if (inFlight < MAX_IN_FLIGHT) send(keyOf(SHAPE, (due * STRIDE) % keysCount));
  }
  while (inFlight > 0) await sleep(5);
  return result;
}
