/**
 * Stops components in the reverse order of their creation, so that each stops before its
 * dependencies. A stack can be run again, so the registered functions must be idempotent.
 */
export class StopStack {
  readonly #stops: (() => unknown)[] = [];

  /** Registers `component.stop`, and returns the component. */
  use<Component extends { stop(): unknown }>(component: Component): Component {
    this.defer(() => component.stop());
    return component;
  }

  defer(stop: () => unknown): void {
    this.#stops.unshift(stop);
  }

  /** Runs a stack of synchronous functions. */
  run(): void {
    for (const stop of this.#stops) stop();
  }

  /** Like `run`, but waits for each returned promise. Rejects with the first error. */
  async runAsync(): Promise<void> {
    for (const stop of this.#stops) {
      const stopped = stop();
      if (stopped !== undefined) await stopped;
    }
  }
}
