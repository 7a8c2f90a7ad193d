/**
 * Stops one of three members while entries are written, and then times it from its restart until it
 * has applied those entries. One client keeps writing.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMember } from "@kvorum/testkit";
import { prefillPlan } from "../comparison.ts";
import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { putDuring } from "./background-puts.ts";
import type { Scenario } from "./scenario.ts";

const POLL_MS = 5;
const LIMIT_MS = 60_000;

function scenario(source: string, flags: readonly string[]): Scenario {
  return {
    name: `cluster catch-up by ${source}`,
    async run(site) {
      const { seed, catchUpEntries: keysCount } = site.options;
      const cluster = await site.startCluster(flags);
      const leader = await cluster.leader();
      const late = cluster.members.find((member) => member !== leader)!;
      await late.stop();
      const { perSecond } = await runLoadProcess({
        ...prefillPlan(leader.place.clientPort, { seed, keysCount, valueBytes: 256 }),
        connections: 20,
        streams: 25,
        txnPuts: 1,
      });
      const { revision } = await cluster.agreement(LIMIT_MS);
      let elapsedMs = 0;
      await putDuring(leader, async () => {
        elapsedMs = await catchUpMs(late, revision);
      });
      // The timing is valid only if all members have the same data.
      await cluster.agreement(LIMIT_MS);
      return [
        { name: "catch-up", value: elapsedMs, unit: "ms", better: "less" },
        {
          name: `writing ${keysCount.toLocaleString("en-US")} entries`,
          value: perSecond,
          unit: "/s",
          better: "more",
        },
      ];
    },
  };
}

async function catchUpMs(late: ClusterMember, revision: number): Promise<number> {
  const startMs = performance.now();
  late.launch();
  await late.listening(LIMIT_MS);
  while ((await revisionOf(late)) < revision) {
    if (performance.now() - startMs > LIMIT_MS) {
      throw new LoadError(`${late.label} does not catch up\n${late.output.slice(-3000)}`);
    }
    await sleep(POLL_MS);
  }
  return performance.now() - startMs;
}

async function revisionOf(member: ClusterMember): Promise<number> {
  try {
    return (await member.status(10_000)).header?.revision ?? 0;
  } catch (error) {
    // A live member may just be busy catching up, which the caller's timeout handles.
    if (member.pid !== null) return 0;
    throw new LoadError(`${member.label} died\n${member.output.slice(-3000)}`, { cause: error });
  }
}

export const catchUpScenarios: readonly Scenario[] = [
  // With default settings, neither server retains enough log entries, so the leader sends a snapshot.
  scenario("snapshot", []),
  scenario("log", ["--snapshot-count=10000000", "--snapshot-catchup-entries=10000000"]),
];
