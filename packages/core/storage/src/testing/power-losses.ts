/** Builds the states that a power loss can leave during one short operation. */

import {
  type RecordedChange,
  SimulatedDisk,
  type UnsyncedChange,
} from "./simulated-file-system.ts";

export interface PowerLossScenario {
  /** Builds the initial state, which is then made durable. It runs again for every state. */
  prepare(disk: SimulatedDisk): void;
  run(disk: SimulatedDisk): unknown;
  /** @param isComplete - whether `run` had finished before the power loss. */
  check(disk: SimulatedDisk, isComplete: boolean): void;
}

/**
 * Checks a power loss after each disk operation of `run`. Of the unsynced changes, it keeps none,
 * all, each single one, and all but each single one.
 */
export async function checkPowerLosses(scenario: PowerLossScenario): Promise<void> {
  const changes: RecordedChange[] = [];
  const replay = (count: number): SimulatedDisk => {
    const disk = new SimulatedDisk();
    scenario.prepare(disk);
    disk.powerLoss(() => true);
    const [fileSystem, files] = [disk.fileSystem(), new Map()];
    for (const change of changes.slice(0, count)) change(fileSystem, files);
    return disk;
  };
  const recorded = replay(0);
  recorded.onChange = (change) => changes.push(change);
  await scenario.run(recorded);
  recorded.onChange = null;

  for (let count = 0; count <= changes.length; count++) {
    for (const single of ["nothing", ...replay(count).unsyncedChanges().map(describe)]) {
      for (const isKept of [true, false]) {
        const disk = replay(count);
        disk.powerLoss((change) => (describe(change) === single) === isKept);
        try {
          scenario.check(disk, count === changes.length);
        } catch (cause) {
          const state = `${single} ${isKept ? "kept" : "lost"}`;
          throw new Error(`after operation ${count} of ${changes.length}, ${state}`, { cause });
        }
      }
    }
  }
}

const describe = ({ kind, order, sector }: UnsyncedChange) => `only ${kind} ${order}.${sector}`;
