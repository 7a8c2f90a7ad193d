/** Runs a scenario for a range of seeds. */

import { FaultWorld } from "./world.ts";

const TRACE_LINES = 60;

/**
 * Runs seeds 1 to `count`, or the seeds in KVORUM_SEEDS, such as `17` or `1-2000`. Rejects with the
 * first failing seed and the end of its trace. A single seed prints its whole trace.
 */
export async function runSeeds(
  count: number,
  scenario: (world: FaultWorld) => Promise<void>,
): Promise<void> {
  const range = process.env["KVORUM_SEEDS"] ?? `1-${count}`;
  if (!/^\d+(-\d+)?$/.test(range)) throw new Error("KVORUM_SEEDS must be like 17 or 1-2000");
  const [first = 1, last = first] = range.split("-").map(Number);
  for (let seed = first; seed <= last; seed++) {
    const world = new FaultWorld(seed);
    try {
      await scenario(world);
    } catch (cause) {
      const trace = world.trace.slice(first === last ? 0 : -TRACE_LINES).join("\n");
      throw new Error(`${trace}\n${cause}\nTo repeat it, set KVORUM_SEEDS=${seed}`, { cause });
    }
  }
}
