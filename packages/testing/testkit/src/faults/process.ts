/**
 * A process on a simulated host. Code that waits only for the process's timers stops for good when
 * the process is killed: no `finally` block runs, as in a real crash.
 */

import type { Clock, Timers } from "@kvorum/base";
import type { FileSystem } from "@kvorum/storage";
import type { FaultWorld } from "./world.ts";

export class SimulatedProcess {
  readonly world: FaultWorld;
  readonly name: string;
  readonly clock: Clock;
  readonly fileSystem: FileSystem;
  readonly timers: Timers = {
    after: (delayMs, callback) =>
      this.world.time.after(delayMs, () => {
        if (this.#isAlive) callback();
      }),
    soon: (callback) => this.timers.after(0, callback),
  };
  readonly #children = new Set<SimulatedProcess>();
  readonly #exitListeners: (() => void)[] = [];
  #isAlive = true;

  constructor(options: Pick<SimulatedProcess, "world" | "name" | "clock" | "fileSystem">) {
    this.world = options.world;
    this.name = options.name;
    this.clock = options.clock;
    this.fileSystem = options.fileSystem;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** The running child processes. */
  get children(): SimulatedProcess[] {
    return [...this.#children];
  }

  /** Stays pending if the process is killed first. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.timers.after(delayMs, resolve));
  }

  /** Starts a child process, which is killed when this process exits. */
  spawn(name: string): SimulatedProcess {
    const child = new SimulatedProcess({ ...this, name: `${this.name}/${name}` });
    this.#children.add(child);
    child.onExit(() => this.#children.delete(child));
    if (!this.#isAlive) child.kill();
    return child;
  }

  onExit(listener: () => void): void {
    this.#exitListeners.push(listener);
  }

  kill(): void {
    this.#isAlive = false;
    for (const child of this.#children) child.kill();
    for (const listener of this.#exitListeners.splice(0)) listener();
  }
}
