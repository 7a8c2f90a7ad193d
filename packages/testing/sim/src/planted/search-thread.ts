/**
 * Searches for each planted bug on a worker thread (see `run/seeds-thread.ts` for the reason). Each
 * finding is posted as soon as it is available, in list order.
 */

import { fileURLToPath } from "node:url";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { makePlan } from "../run/plan.ts";
import { runSeed } from "../run/run-seed.ts";
import { type PlantedBug, plantedBugs } from "./planted-bugs.ts";

export const MAX_SEEDS = 60;

export interface Finding {
  readonly name: string;
  /**
   * The violation that exposed the bug, including the seed of the run. Null if the bug was not
   * found.
   */
  readonly violation: string | null;
}

export function startSearch(): Worker {
  return new Worker(fileURLToPath(import.meta.url));
}

async function search({
  plant,
  shape,
  firstSeed = 1,
  minSeeds = 1,
}: PlantedBug): Promise<string | null> {
  const restore = plant();
  let count = 0;
  try {
    for (let seed = firstSeed; seed <= MAX_SEEDS; seed++) {
      const { violations } = await runSeed(shape(makePlan(seed)));
      if (violations.length > 0 && ++count === minSeeds)
        return `seed ${seed}: ${violations[0]!.slice(0, 200)}`;
    }
    return null;
  } finally {
    restore();
  }
}

if (!isMainThread) {
  for (const bug of plantedBugs) {
    const finding: Finding = { name: bug.name, violation: await search(bug) };
    parentPort!.postMessage(finding);
  }
}
