/**
 * Measures the cost of starting a member and the duration of `etcdctl get`. Startup cost matters if
 * many members start together or the host is busy. An empty Node.js process is the lower bound for
 * both figures.
 */

import { execFile } from "node:child_process";
import { devNull } from "node:os";
import { promisify } from "node:util";
import { LoadError } from "../load-run.ts";
import { processUsage } from "../process-usage.ts";
import { etcdctlOf, type Figure, type Scenario } from "./scenario.ts";

const STARTS = 5;

export const startScenario: Scenario = {
  name: "start",
  async run(site) {
    const member = await site.startMember();
    const starts = site.options.isQuick ? 1 : STARTS;
    const etcdctl = etcdctlOf(site.options.command);
    const hasEtcdctl = etcdctl !== null;
    const get = () =>
      tookMs(etcdctl!, [`--endpoints=127.0.0.1:${member.clientPort}`, "get", "key"]);
    // The first run of etcdctl may include compilation.
    if (hasEtcdctl) await get();
    let getMs = 0;
    let emptyMs = 0;
    let cpuMs = 0;
    let elapsedMs = 0;
    // Measure restarts, the common case. The first start has already created the data directory.
    for (let i = 0; i < starts; i++) {
      await member.restart();
      const usage = processUsage(member.pid ?? 0);
      if (usage === null) throw new LoadError(`the member died\n${member.output}`);
      cpuMs += usage.cpuMs;
      elapsedMs += member.lastStartMs;
      if (hasEtcdctl) getMs += await get();
      emptyMs += await tookMs(process.execPath, [devNull]);
    }
    const mean = (name: string, sumMs: number): Figure => ({
      name,
      value: sumMs / starts,
      unit: "ms",
      better: "less",
    });
    return [
      mean("CPU until healthy", cpuMs),
      mean("time until healthy", elapsedMs),
      ...(hasEtcdctl ? [mean("etcdctl get", getMs)] : []),
      mean("empty Node.js process", emptyMs),
    ];
  },
};

async function tookMs(program: string, args: readonly string[]): Promise<number> {
  const startMs = performance.now();
  await promisify(execFile)(program, args);
  return performance.now() - startMs;
}
