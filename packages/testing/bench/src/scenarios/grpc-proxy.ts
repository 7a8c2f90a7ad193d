/**
 * Measures the overhead of a gRPC proxy. Each server's proxy runs in turn in front of the same
 * member. Reports the calls and events that pass through the proxy, and the proxy's CPU time.
 */

import { kvorumServer } from "@kvorum/testkit";
import type { LoadResult, UnaryPlan, WatchPlan } from "../load-plan.ts";
import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { processUsage } from "../process-usage.ts";
import { type ProxyProcess, startProxy } from "./proxy-process.ts";
import type { Figure, Scenario } from "./scenario.ts";

/** Runs a load and reports the proxy's CPU time per thousand responses or events, in milliseconds. */
async function measure(
  proxy: ProxyProcess,
  plan: UnaryPlan | WatchPlan,
): Promise<{ readonly load: LoadResult; readonly cpuMs: number }> {
  const before = processUsage(proxy.pid)?.cpuMs;
  const load = await runLoadProcess(plan);
  const after = processUsage(proxy.pid)?.cpuMs;
  if (before === undefined || after === undefined) throw new LoadError("the proxy died");
  // The CPU time includes the warm-up. Assume that responses arrived at the same rate during the
  // warm-up.
  const warmUpShare = plan.kind === "unary" ? plan.warmUpMs / load.elapsedMs : 0;
  const thousands = (load.count * (1 + warmUpShare)) / 1000;
  return { load, cpuMs: (after - before) / thousands };
}

function figures(
  what: string,
  { load, cpuMs }: { readonly load: LoadResult; readonly cpuMs: number },
): readonly Figure[] {
  return [
    { name: what, value: load.perSecond, unit: "/s", better: "more" },
    { name: `${what}, p99`, value: load.p99Us / 1000, unit: "ms", better: "less" },
    { name: `${what}, CPU of the proxy for 1000`, value: cpuMs, unit: "ms", better: "less" },
  ];
}

export const grpcProxyScenario: Scenario = {
  name: "grpc-proxy",
  async run(site) {
    const { durationMs, isQuick, seed } = site.options;
    const member = await site.startMember([], { command: kvorumServer() ?? site.options.command });
    const { port, pid } = await startProxy(site, "grpc-proxy", member.clientPort);
    const target = {
      port,
      seed,
      keyPrefix: "proxy/",
      keyBytes: 16,
      valueBytes: 256,
      keysCount: isQuick ? 500 : 10_000,
    };
    await runLoadProcess({
      ...target,
      port: member.clientPort,
      kind: "prefill",
      connections: 1,
      streams: 10,
      txnPuts: 100,
    });
    const planFor = (operation: UnaryPlan["operation"]): UnaryPlan => ({
      ...target,
      kind: "unary",
      operation,
      connections: 100,
      streams: 10,
      warmUpMs: isQuick ? 100 : 1000,
      durationMs,
      pageKeys: 1,
      indexing: true,
    });
    const watchPlan: WatchPlan = {
      ...target,
      kind: "watch",
      connections: 100,
      streamsPerConnection: 1,
      watchersPerStream: 10,
      puts: isQuick ? 20 : 500,
      putStreams: 10,
    };
    const plain = [
      ...figures("puts", await measure({ port, pid }, planFor("put"))),
      ...figures("ranges", await measure({ port, pid }, planFor("range"))),
      ...figures("events of 1000 watchers", await measure({ port, pid }, watchPlan)),
    ];
    const owner = await startProxy(
      site,
      "grpc-proxy",
      member.clientPort,
      "--experimental-leasing-prefix=owners/",
    );
    // Use few keys, so that the leasing proxy owns all of them by the end of the warm-up.
    const ownedPlan = { ...planFor("range"), port: owner.port, keysCount: 500 };
    return [...plain, ...figures("ranges of owned keys", await measure(owner, ownedPlan))];
  },
};
