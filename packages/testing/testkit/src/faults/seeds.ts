/** Runs a scenario for a range of seeds. */

import { searchSeeds, seedSetting } from "@kvorum/base/testing";
import { FaultWorld } from "./world.ts";

const TRACE_LINES = 60;

/**
 * Runs the seeds that `searchSeeds` selects, by default 1 to `count`. Rejects with the first failing
 * seed and the end of its trace. A single seed prints its whole trace.
 */
export async function runSeeds(
  count: number,
  scenario: (world: FaultWorld) => Promise<void>,
): Promise<void> {
  const seeds = searchSeeds(`1-${count}`);
  for (const seed of seeds) {
    const world = new FaultWorld(seed);
    try {
      await scenario(world);
    } catch (cause) {
      const trace = world.trace.slice(seeds.length === 1 ? 0 : -TRACE_LINES).join("\n");
      throw new Error(`${trace}\n${cause}\nTo repeat it, set ${seedSetting(seed)}`, { cause });
    }
  }
}
