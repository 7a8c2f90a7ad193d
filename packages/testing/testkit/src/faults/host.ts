/** A host with a wall clock and a disk, which outlive the processes that run on it. */

import type { Clock } from "@kvorum/base";
import { type DiskOperation, SimulatedDisk } from "@kvorum/storage/testing";
import { SimulatedProcess } from "./process.ts";
import type { FaultWorld } from "./world.ts";

export class SimulatedHost {
  readonly name: string;
  /** Set `capacityBytes` to fill it, or call `powerLoss` to drop unsynced data. */
  readonly disk = new SimulatedDisk();
  readonly clock: Clock;
  /** Each setting of the wall clock, with the true Unix time at which it was made. */
  readonly clockHistory = [{ sinceMs: 0, offsetMs: 0 }];
  readonly #world: FaultWorld;

  constructor(world: FaultWorld, name: string) {
    this.#world = world;
    this.name = name;
    // Monotonic clocks of different hosts are unrelated.
    const originMs = world.random.below(1_000_000);
    this.clock = {
      monotonicMs: () => originMs + world.time.monotonicMs(),
      wallMs: () => world.nowMs + this.clockHistory.at(-1)!.offsetMs,
    };
  }

  spawn(): SimulatedProcess {
    const { name, clock, disk } = this;
    return new SimulatedProcess({ world: this.#world, name, clock, fileSystem: disk.fileSystem() });
  }

  /** Sets the wall clock to the true time plus `offsetMs`. Returns a function that corrects it. */
  shiftClock(offsetMs: number): () => void {
    this.#world.note(`${this.name}: the clock is off by ${offsetMs} ms`);
    this.clockHistory.push({ sinceMs: this.#world.nowMs, offsetMs });
    return () => void this.shiftClock(0);
  }

  /** Makes disk operations fail with an error such as EIO. Returns a function that heals the disk. */
  failDisk(operations: readonly DiskOperation[], systemCode: string): () => void {
    this.#world.note(`${this.name}: ${operations.join(" and ")} fail with ${systemCode}`);
    this.disk.fault = (operation) => (operations.includes(operation) ? { systemCode } : null);
    return () => {
      this.#world.note(`${this.name}: the disk works again`);
      this.disk.fault = null;
    };
  }
}
