/** Lets a writer wait until other proxies have released the keys that it wants to write. */

import type { Timers } from "@kvorum/base";

interface Listener {
  readonly left: (name: string) => void;
}

/**
 * Resolves when all `names` are released. Also resolves after `timeoutMs`, because a release
 * notification may be missed.
 */
export type WaitForReleases = (names: readonly string[], timeoutMs: number) => Promise<void>;

export class KeyReleases {
  readonly #timers: Timers;
  readonly #listeners = new Set<Listener>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Notifies waiters that a key's ownership record was deleted. */
  left(name: string): void {
    for (const listener of this.#listeners) listener.left(name);
  }

  /**
   * Runs `work` and passes it a `wait` function. `wait` also counts releases that happened after
   * `work` started but before `wait` was called.
   */
  async during(work: (wait: WaitForReleases) => Promise<void>): Promise<void> {
    const gone = new Set<string>();
    let changed = (): void => {};
    const listener = {
      left: (name: string): void => {
        gone.add(name);
        changed();
      },
    };
    this.#listeners.add(listener);
    try {
      await work((names, timeoutMs) => {
        const areGone = (): boolean => names.every((name) => gone.has(name));
        if (areGone()) return Promise.resolve();
        return new Promise((resolve) => {
          const timer = this.#timers.after(timeoutMs, resolve);
          changed = () => {
            if (!areGone()) return;
            timer.cancel();
            resolve();
          };
        });
      });
    } finally {
      this.#listeners.delete(listener);
    }
  }
}
