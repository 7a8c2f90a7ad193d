/**
 * Runs one seeded comparison: starts fresh members, sends generated steps, and reports a difference
 * with everything needed to reproduce it. With `shrinkAttempts`, it minimizes the failing steps by
 * replaying subsets on fresh members until no more steps can be removed.
 */

import { isHealthy, isOldEtcd, MemberProcess, type ServerCommand } from "@kvorum/testkit";
import { DifferenceError, DifferenceRun, type RunStatistics } from "./difference-run.ts";
import { describeStep, type Step } from "./step.ts";
import { StepGenerator } from "./step-generator.ts";

export interface CompareOptions {
  readonly servers: readonly [ServerCommand, ServerCommand];
  readonly seed: number;
  readonly steps: number;
  readonly watchStreams: number;
  /** Maximum number of replays used to shrink a failure. 0 disables shrinking. */
  readonly shrinkAttempts: number;
  /** Extra flags for each server. Use different flags to inject a difference. */
  readonly flags?: readonly [readonly string[], readonly string[]];
  /**
   * Called for each mismatched reply, after which the run continues. If omitted, the first mismatch
   * fails the run.
   */
  readonly onDifference?: (error: DifferenceError) => void;
  readonly log?: (line: string) => void;
}

/** Flags for both servers. A short election timeout makes a fresh member ready sooner. */
const FLAGS: readonly string[] = [
  "--heartbeat-interval",
  "20",
  "--election-timeout",
  "200",
  "--snapshot-count",
  "1000",
];
const SHOWN_STEPS = 12;

/** @throws DifferenceError with the seed, the step number and the last steps. */
export async function compareServers(options: CompareOptions): Promise<RunStatistics> {
  const generator = new StepGenerator({ seed: options.seed, watchStreams: options.watchStreams });
  const done: Step[] = [];
  try {
    return await onFreshServers(options, async (run) => {
      while (done.length < options.steps) {
        const step = generator.next(run);
        done.push(step);
        await run.perform(step);
      }
    });
  } catch (error) {
    if (!(error instanceof DifferenceError)) throw error;
    const shortest = await shrink(options, done);
    const shown = shortest.slice(-SHOWN_STEPS).map((step) => `    ${describeStep(step)}`);
    throw new DifferenceError(
      `seed ${options.seed}, step ${done.length} of ${options.steps}: ${error.message}\n` +
        `  the last ${shown.length} of ${shortest.length} steps that lead there:\n${shown.join("\n")}`,
      null,
      [],
    );
  }
}

/**
 * Replays recorded steps on fresh members.
 * @throws DifferenceError if the servers diverge.
 */
export function replay(
  options: Pick<CompareOptions, "servers" | "flags">,
  steps: readonly Step[],
): Promise<RunStatistics> {
  return onFreshServers(options, async (run) => {
    for (const step of steps) await run.perform(step);
  });
}

async function onFreshServers(
  options: Pick<CompareOptions, "servers" | "flags" | "onDifference">,
  body: (run: DifferenceRun) => Promise<void>,
): Promise<RunStatistics> {
  const { servers } = options;
  const members: MemberProcess[] = [];
  try {
    for (const [i, command] of servers.entries()) {
      const flags = [...FLAGS, ...(options.flags?.[i] ?? [])];
      members.push(await MemberProcess.start({ command, flags }));
    }
    const [a, b] = members.map((member, i) => ({
      label:
        servers[0].label === servers[1].label ? `${servers[i]!.label} ${i + 1}` : servers[i]!.label,
      port: member.clientPort,
      isOldEtcd: isOldEtcd(servers[i]!),
      isKvorum: servers[i]!.isKvorum,
    }));
    const run = await DifferenceRun.start(a!, b!, options.onDifference ?? null);
    try {
      await body(run);
      await run.settle();
      return run.statistics;
    } catch (error) {
      if (!(error instanceof DifferenceError)) throw error;
      const alive = await Promise.all(members.map((member) => isHealthy(member.clientPort)));
      const dead = members.find((_member, i) => !alive[i]);
      if (dead === undefined) throw error;
      const output = dead.output.slice(-3000);
      throw new DifferenceError(`${error.message}\n  ${dead.command.label} died`, error.step, [
        output,
      ]);
    } finally {
      run.close();
    }
  } finally {
    await Promise.all(members.map((member) => member.dispose()));
  }
}

/** Removes progressively smaller runs of steps, as long as the servers still diverge. */
async function shrink(options: CompareOptions, failing: readonly Step[]): Promise<readonly Step[]> {
  let shortest = failing;
  let attempts = options.shrinkAttempts;
  let size = shortest.length >> 1;
  while (size >= 1 && attempts > 0) {
    let removedAny = false;
    for (let start = 0; start + size < shortest.length && attempts > 0;) {
      const candidate = [...shortest.slice(0, start), ...shortest.slice(start + size)];
      attempts--;
      if (await parts(options, candidate)) {
        shortest = candidate;
        removedAny = true;
        options.log?.(`still different with ${shortest.length} steps`);
      } else start += size;
    }
    if (!removedAny || size > shortest.length) size >>= 1;
  }
  return shortest;
}

async function parts(options: CompareOptions, steps: readonly Step[]): Promise<boolean> {
  try {
    await replay({ servers: options.servers, flags: options.flags ?? [[], []] }, steps);
    return false;
  } catch (error) {
    if (error instanceof DifferenceError) return true;
    throw error;
  }
}
