/** Repeats activities in equal rounds, and finds what grows in every round. */

import { type Census, growingGroups } from "./census.ts";
import type { Fixture } from "./fixture.ts";

/**
 * @param n - a new number for each operation, to use in names.
 * @param collect - collects garbage in all processes. Call it exactly once, while the operation
 *   holds its resources, because some leaks need a collection at that point.
 */
type Operation = (n: number, collect: () => Promise<void>) => Promise<unknown>;

export interface Workload {
  /** These activities all run at the same time, and share one collection. */
  readonly concurrent?: Readonly<Record<string, Operation>>;
  /** The operations of these activities run one after another. */
  readonly serial?: Readonly<Record<string, Operation>>;
  /** Returns the stored data to its size before the round. */
  settle(): Promise<unknown>;
}

export type Scenario = (fixture: Fixture) => Promise<Workload>;

/** The operations of an activity in one round. One retained object for each is enough to fail. */
const CONCURRENT_OPERATIONS = 6;
const SERIAL_OPERATIONS = 3;
/** A group is a leak if it grows in this many consecutive rounds. */
const GROWING_ROUNDS = 4;
const REPORTED_GROUPS = 12;

let lastNumber = 0;

async function runRound(
  fixture: Fixture,
  workload: Workload,
  isSelected: (name: string) => boolean,
) {
  const selected = (activities: Workload["serial"] = {}) =>
    Object.entries(activities).filter(([name]) => isSelected(name));
  const run = ([name, operation]: [string, Operation], collect: () => Promise<void>) =>
    operation(++lastNumber, collect).catch((cause: unknown) => {
      throw new Error(`the activity ${name} failed\n${fixture.logs()}`, { cause });
    });

  // Each activity starts when the previous one waits for the collection, so that no member is overloaded.
  const running: Promise<unknown>[] = [];
  const waiting: (() => void)[] = [];
  const runUntilCollection = (activity: [string, Operation]) =>
    new Promise((reached, reject) => {
      const operation = run(activity, () => new Promise((resume) => reached(waiting.push(resume))));
      operation.then(reached, reject);
      running.push(operation);
    });
  for (const activity of selected(workload.concurrent)) {
    await Promise.all(
      Array.from({ length: CONCURRENT_OPERATIONS }, () => runUntilCollection(activity)),
    );
  }
  await fixture.collect();
  for (const resume of waiting) resume();
  await Promise.all(running);

  for (const activity of selected(workload.serial)) {
    for (let i = 0; i < SERIAL_OPERATIONS; i++) await run(activity, () => fixture.collect());
  }
  await workload.settle();
}

/**
 * Returns a line for each leak. A process is measured only while one of its groups keeps growing.
 * @param activities - the names of the activities to run. If it is empty, all of them run.
 */
export async function findLeaks(
  fixture: Fixture,
  workload: Workload,
  activities: readonly string[],
): Promise<string[]> {
  const names = Object.keys({ ...workload.concurrent, ...workload.serial });
  const unknown = activities.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new Error(`unknown activity ${unknown}; expected one of ${names.join(", ")}`);
  const isSelected = (name: string) => activities.length === 0 || activities.includes(name);

  const results = { censusesByProcess: new Map<string, Census[]>() };
  const growthOf = (name: string) =>
    growingGroups(results.censusesByProcess.get(name)!, SERIAL_OPERATIONS);
  const measure = async (name: string, pid: number) => {
    const census = await fixture.census(pid);
    const { censusesByProcess } = results;
    censusesByProcess.set(name, [...(censusesByProcess.get(name) ?? []), census]);
    if (growthOf(name).length === 0) fixture.measured.delete(name);
  };
  for (let round = 0; round <= GROWING_ROUNDS && fixture.measured.size > 0; round++) {
    await runRound(fixture, workload, isSelected);
    await Promise.all([...fixture.measured].map(([name, pid]) => measure(name, pid)));
  }
  return [...fixture.measured.keys()].flatMap((name) =>
    growthOf(name)
      .slice(0, REPORTED_GROUPS)
      .map((line) => `${name}: ${line}`),
  );
}
