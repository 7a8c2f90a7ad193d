/**
 * Measures puts and linearizable reads, spread over all members at a fixed rate, while one member
 * completes no fsync. strace injects the stall, and also slows down that member's other system calls.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { SystemCallFaults } from "@kvorum/testkit";
import type { Scenario } from "./scenario.ts";

const STALL_MS = 20_000;
const CALL_INTERVAL_MS = 20;
const TIMEOUT_MS = 5000;
const key = Buffer.from("stalled");

function scenario(role: "leader" | "follower"): Scenario {
  return {
    name: `stalled disk on the ${role}`,
    needs: "strace",
    async run(site) {
      const cluster = await site.startCluster();
      const sick = role === "leader" ? await cluster.leader() : (await cluster.followers())[0]!;
      const clients = await Promise.all(cluster.members.map((member) => member.control()));
      for (const client of clients) await client.invoke("KV/Put", { key });

      let [failures, longestMs] = [0, 0];
      async function call(number: number): Promise<void> {
        const startMs = performance.now();
        await clients[number % clients.length]!.invoke(
          number % 2 === 0 ? "KV/Put" : "KV/Range",
          { key },
          { timeoutMs: TIMEOUT_MS },
        ).catch(() => failures++);
        longestMs = Math.max(longestMs, performance.now() - startMs);
      }
      const calls: Promise<void>[] = [];
      {
        await using _stall = await SystemCallFaults.attach(sick.pid!, {
          calls: "fsync,fdatasync",
          effect: "delay_enter=600s",
        });
        const untilMs = performance.now() + (site.options.isQuick ? 200 : STALL_MS);
        do {
          calls.push(call(calls.length));
          await sleep(CALL_INTERVAL_MS);
        } while (performance.now() < untilMs);
      }
      await Promise.all(calls);
      return [
        { name: "failed calls", value: (100 * failures) / calls.length, unit: "%", better: "less" },
        { name: "slowest call", value: longestMs, unit: "ms", better: "less" },
      ];
    },
  };
}

export const stalledDiskScenarios: readonly Scenario[] = [scenario("leader"), scenario("follower")];
