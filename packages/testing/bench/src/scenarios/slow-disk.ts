/**
 * Measures one client's puts through a follower while every fsync of one member takes 200 ms longer.
 * strace injects the delay, and also slows down that member's other system calls.
 */

import { SystemCallFaults } from "@kvorum/testkit";
import { smallLoad } from "../load-plan.ts";
import { LoadError, runLoad } from "../load-run.ts";
import { latencyFigures, type Scenario } from "./scenario.ts";

const DELAY_MS = 200;

function scenario(role: "leader" | "follower"): Scenario {
  return {
    name: `slow disk on the ${role}`,
    needs: "strace",
    async run(site) {
      const { durationMs, isQuick, seed } = site.options;
      const cluster = await site.startCluster();
      const leader = await cluster.leader();
      const follower = (await cluster.followers())[0]!;
      const puts = smallLoad({ operation: "put", port: follower.place.clientPort, seed });
      await runLoad({ ...puts, streams: 10, durationMs: isQuick ? 50 : 500 });
      await using faults = await SystemCallFaults.attach(
        (role === "leader" ? leader : follower).pid!,
        {
          calls: "fsync,fdatasync",
          effect: `delay_exit=${DELAY_MS * 1000}`,
        },
      );
      const load = await runLoad({ ...puts, warmUpMs: 2 * DELAY_MS, durationMs });
      if (faults.faults().length === 0) throw new LoadError("no fsync was delayed");
      if ((await cluster.leader()) !== leader) throw new LoadError("the leader changed");
      return latencyFigures("put", load);
    },
  };
}

export const slowDiskScenarios: readonly Scenario[] = [scenario("leader"), scenario("follower")];
