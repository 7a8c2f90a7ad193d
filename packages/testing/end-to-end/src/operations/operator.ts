/** What a job works with: the cluster, its clients, the operator's files, and commands that the seed interrupts. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { SeededRandom } from "@kvorum/base";
import { HANG_LIMIT_MS } from "@kvorum/testkit";
import type { Clients, Intruder } from "./clients.ts";
import type { InitCluster, Member } from "./cluster.ts";

/** The state that the operator's files describe, and that the cluster must have after each job. */
export interface Intent {
  /** The keys of the last import. */
  config: Record<string, string>;
  /** The largest number that the schema allows. */
  maximum: number;
  /** The user who has lost access in the last import of the access file. */
  dismissed: Intruder | null;
  /** The times since the last restore or recovery at which the checks passed. */
  restorePointsMs: number[];
}

/** Retries until `attempt` succeeds. A hang fails with the last error. */
export async function eventually<Result>(attempt: () => Result | Promise<Result>): Promise<Result> {
  const deadlineMs = performance.now() + HANG_LIMIT_MS;
  for (; ; await sleep(100)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
    }
  }
}

export class Operator {
  readonly cluster: InitCluster;
  readonly clients: Clients;
  /** The checkout of the last release. */
  readonly lastRelease: string;
  readonly intent: Intent = { config: {}, maximum: 0, dismissed: null, restorePointsMs: [] };
  /** Each job has its own generator, so that the timing of one job does not change the next. */
  random: SeededRandom;
  /** Whether commands and starting members are killed during the current job. */
  isInterrupted = false;
  /** The moving average of the commands' durations, which scales the delays to the host's load. */
  #commandMs = 300;

  constructor(cluster: InitCluster, clients: Clients, lastRelease: string, random: SeededRandom) {
    this.cluster = cluster;
    this.clients = clients;
    this.lastRelease = lastRelease;
    this.random = random;
  }

  /** Runs a command that is not safe to repeat, and returns its output. */
  async runOnce(line: string): Promise<string> {
    const startMs = performance.now();
    const { code, stdout, stderr } = await this.cluster.run(line);
    if (code !== 0) console.log(`  failed: ${line}: ${stderr.trim().split("\n").at(-1)}`);
    assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
    this.#commandMs = (3 * this.#commandMs + performance.now() - startMs) / 4;
    return stdout;
  }

  /** Runs a command that is safe to repeat until it succeeds. The first attempt may be killed. */
  async run(line: string): Promise<string> {
    if (this.isInterrupted) await this.cluster.run(line, this.#randomDelayMs(1));
    return await eventually(() => this.runOnce(line));
  }

  /** Starts a member. It may be killed once during its startup. */
  async start(member: Member): Promise<void> {
    member.start();
    if (this.isInterrupted && this.random.chance(1, 2)) await this.crash(member);
  }

  /** Kills a member after a random delay, and restarts it as a supervisor would. */
  async crash(member: Member): Promise<void> {
    await sleep(this.#randomDelayMs(3));
    await member.stop("SIGKILL");
    member.start();
  }

  /** Returns all members in a random order. */
  shuffledMembers(): [Member, Member, Member] {
    const left = [...this.cluster.members];
    const next = (): Member => left.splice(this.random.below(left.length), 1)[0]!;
    return [next(), next(), next()];
  }

  /** Passes every lock to a new holder. */
  async handOverLocks(): Promise<void> {
    const { locks } = this.clients;
    const handover = this.random.pick(["successor waits", "successor comes later"] as const);
    for (const client of locks) client.handover = handover;
    for (const client of locks)
      await eventually(() => assert.ok(client.handover === null, `${client.lock.name} is stuck`));
  }

  /** Returns a delay of up to the duration of `commandsCount` commands. */
  #randomDelayMs(commandsCount: number): number {
    return Math.ceil((commandsCount * this.#commandMs * (20 + this.random.below(80))) / 100);
  }
}
