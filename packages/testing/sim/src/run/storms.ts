/**
 * Injects storms: disk corruption, disk loss, a full disk, out-of-memory kills, and lag that causes
 * two snapshots in quick succession. Corruption and disk loss are injected only if the other
 * members form a majority and agree on the membership. The reliability fault model requires this.
 */

import type { SeededRandom } from "@kvorum/base";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { Network } from "../environment/network.ts";
import type { Replacements } from "./replacements.ts";
import { rot } from "./rot.ts";
import type { StormClass } from "./storm-plan.ts";

export interface StormsOptions {
  readonly cluster: SimulatedCluster;
  readonly network: Network;
  readonly replacements: Replacements;
  /** Runs `action` after `delayMs`, unless the fault phase is over by then. */
  readonly after: (delayMs: number, action: () => void) => void;
  readonly note: (line: string) => void;
}

export class Storms {
  readonly #options: StormsOptions;

  constructor(options: StormsOptions) {
    this.#options = options;
  }

  strike(kind: StormClass, random: SeededRandom): void {
    const { cluster } = this.#options;
    const present = cluster.members.filter(({ isRemoved }) => !isRemoved);
    if (present.length === 0) return;
    const leader = cluster.leader();
    const victim = leader !== null && random.chance(1, 3) ? leader : random.pick(present);
    if (kind === "damage") this.#corrupt(victim, random);
    else if (kind === "wipe") this.#wipe(victim, random);
    else if (kind === "noSpace") this.#fill(random.chance(1, 6) ? present : [victim], random);
    else if (kind === "memory") this.#starve(victim, random);
    else this.#lag(victim, random);
  }

  /** Restores disk space and memory. Corruption remains. */
  end(): void {
    for (const member of this.#options.cluster.members) {
      member.disk.isFull = false;
      member.stepsUntilCrash = null;
      member.life?.process.liveOn();
    }
  }

  #corrupt(victim: SimulatedMember, random: SeededRandom): void {
    const { cluster, replacements, note, after } = this.#options;
    if (!replacements.canSpare(victim)) return;
    if (random.chance(1, 5)) {
      victim.disk.damage.losesStoreWrites = true;
      note(`${victim.name}'s disk loses writes of the store`);
      after(random.below(1500), () => cluster.crash(victim, "power"));
      return;
    }
    for (let i = random.pick([1, 1, 3]); i > 0; i--) {
      const what = rot(victim, random);
      if (what !== null) note(`${victim.name}'s disk: ${what}`);
    }
    // Usually restart the member, because it reads its files only at startup.
    if (random.chance(2, 3)) after(random.below(500), () => cluster.crash(victim, "exit"));
  }

  #wipe(victim: SimulatedMember, random: SeededRandom): void {
    const { replacements, note } = this.#options;
    if (!replacements.canSpare(victim)) return;
    note(`${victim.name} loses its disk`);
    replacements.replace(victim, random.below(800));
  }

  #fill(victims: readonly SimulatedMember[], random: SeededRandom): void {
    const { after, note } = this.#options;
    const durationMs = random.pick([20, 300, 2000]) + random.below(300);
    for (const { name, disk } of victims) {
      disk.isFull = true;
      note(`${name}'s disk is full for ${durationMs} ms`);
      after(durationMs, () => {
        disk.isFull = false;
      });
    }
  }

  /**
   * Simulates an out-of-memory kill at an arbitrary point, once or on several successive starts.
   */
  #starve(victim: SimulatedMember, random: SeededRandom): void {
    const { cluster, after, note } = this.#options;
    const most = random.pick([20, 300, 4000]);
    let livesLeft = random.pick([1, 1, 3, 6]);
    note(`${victim.name} has no memory for ${livesLeft} lives`);
    // Simulate swapping or heavy GC before the kill.
    if (random.chance(1, 3)) {
      cluster.slow(victim, random.pick([1, 10]));
      after(500, () => cluster.slow(victim, 0));
    }
    victim.stepsUntilCrash = () => (livesLeft-- > 0 ? 1 + random.below(most) : null);
    cluster.limitMemory(victim);
    after(3000, () => {
      victim.stepsUntilCrash = null;
    });
  }

  /**
   * Partitions a member until the log entries that it needs have been compacted. Then reconnects
   * the member briefly and partitions it again.
   */
  #lag(victim: SimulatedMember, random: SeededRandom): void {
    const { cluster, network, after, note } = this.#options;
    const others = cluster.members.filter((one) => one !== victim && !one.isRemoved);
    const change = (how: "cut" | "heal"): void => {
      for (const { name } of others) {
        network[how](victim.name, name);
        network[how](name, victim.name);
      }
      note(`${how}: ${victim.name} and all others`);
    };
    let atMs = 0;
    for (let i = random.pick([2, 3]); i > 0; i--) {
      after(atMs, () => change("cut"));
      atMs += 200 + random.below(900);
      after(atMs, () => change("heal"));
      atMs += 10 + random.below(random.pick([60, 400]));
    }
  }
}
