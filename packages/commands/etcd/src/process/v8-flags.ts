/** Changes V8 flags while the member is running. */

import { setFlagsFromString } from "node:v8";
import type { Worker } from "node:worker_threads";

export interface V8Flag {
  readonly name: string;
  readonly value: number | boolean;
  readonly defaultValue: number | boolean;
}

/**
 * With non-default flags, V8 rejects the code cache of Node's built-in modules, which doubles the
 * cost of starting a thread. The default values are therefore restored while a worker is starting,
 * that is, until it sends its first message.
 */
export class V8Flags {
  readonly #flags = new Map<string, V8Flag>();
  readonly #starting = new Set<Worker>();

  constructor() {
    process.on("worker", (thread) => {
      this.#starting.add(thread);
      this.#apply();
      const started = (): void => {
        if (this.#starting.delete(thread)) this.#apply();
      };
      thread.once("message", started).once("exit", started);
    });
  }

  set(flag: V8Flag): void {
    const previous = this.#flags.get(flag.name)?.value ?? flag.defaultValue;
    if (flag.value === previous) return;
    this.#flags.set(flag.name, flag);
    this.#apply();
  }

  #apply(): void {
    for (const { name, value, defaultValue } of this.#flags.values()) {
      const current = this.#starting.size === 0 ? value : defaultValue;
      if (typeof current === "number") setFlagsFromString(`--${name}=${current}`);
      else setFlagsFromString(current ? `--${name}` : `--no-${name}`);
    }
  }
}
