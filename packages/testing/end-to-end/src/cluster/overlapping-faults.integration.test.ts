/** The release checks and the nightly job run longer seeds, with `main.ts --overlap-minutes`. */

import { test } from "node:test";
import { testSeeds } from "@kvorum/base/testing";
import { clusterPrograms, NamespaceNetwork } from "@kvorum/testkit";
import { runOverlappingFaults } from "./overlapping-faults.ts";

const skip = NamespaceNetwork.skip();

for (const seed of testSeeds("1")) {
  test(`a cluster upholds every guarantee under overlapping faults, seed ${seed}`, {
    skip,
  }, async (t) => {
    const [command] = clusterPrograms(["kvorum"]);
    const counts = await runOverlappingFaults({ command: command!, seed, durationMs: 15_000 });
    t.diagnostic(JSON.stringify(counts));
  });
}
