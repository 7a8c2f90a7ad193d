/** Counts the writes that fail on the healthy members when the leader is killed or freezes. */

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMember } from "@kvorum/testkit";
import type { Scenario } from "./scenario.ts";

const WRITERS_PER_MEMBER = 10;
const WARM_UP_MS = 1000;
const FAULT_MS = 3000;
const TIMEOUT_MS = 5000;
/** Keeps a writer from counting one outage many times. */
const FAILURE_DELAY_MS = 1000;
const put = { key: Buffer.from("lost-leader") };

function scenario(fault: "killed" | "frozen"): Scenario {
  return {
    name: `writes with a ${fault} leader`,
    async run(site) {
      const cluster = await site.startCluster();
      const leader = await cluster.leader();
      const stopped = new AbortController();
      let failures = 0;
      async function write(member: ClusterMember): Promise<void> {
        const client = await member.control();
        while (!stopped.signal.aborted) {
          await client.invoke("KV/Put", put, { timeoutMs: TIMEOUT_MS }).catch(() => {
            failures++;
            return sleep(FAILURE_DELAY_MS);
          });
        }
      }
      const writers = (await cluster.followers()).flatMap((member) =>
        Array.from({ length: WRITERS_PER_MEMBER }, () => write(member)),
      );
      await sleep(WARM_UP_MS);
      if (fault === "killed") await leader.kill();
      else leader.pause();
      await sleep(site.options.isQuick ? 200 : FAULT_MS);
      stopped.abort();
      if (fault === "frozen") leader.resume();
      await Promise.all(writers);
      return [{ name: "failed writes", value: failures, unit: "count", better: "less" }];
    },
  };
}

export const lostLeaderScenarios: readonly Scenario[] = [scenario("killed"), scenario("frozen")];
