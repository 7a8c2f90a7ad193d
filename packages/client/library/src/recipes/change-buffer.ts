/** The changes of a LiveMap that one reader has not consumed yet. */

import type { ValueError } from "../codecs.ts";
import { MAX_WAITING_CHANGES } from "../limits.ts";

interface KeyedChange {
  readonly key: string;
  readonly previous: unknown;
}

/**
 * Buffers changes for one reader. If more than MAX_WAITING_CHANGES are buffered, changes to the
 * same key are merged, which bounds the memory that a slow reader uses.
 */
export class ChangeBuffer<Change extends KeyedChange> {
  #changes: Change[] = [];
  /** The latest decoding error of each key. */
  readonly #errors = new Map<string, ValueError>();
  readonly #onUnreadable: ((error: ValueError) => void) | undefined;
  #wake: (() => void) | null = null;
  #isEnded = false;

  constructor(onUnreadable: ((error: ValueError) => void) | undefined) {
    this.#onUnreadable = onUnreadable;
  }

  add(change: Change): void {
    this.#changes.push(change);
    if (this.#changes.length > MAX_WAITING_CHANGES) this.#merge();
    this.#wake?.();
  }

  /** Returns false if the reader does not handle decoding errors. */
  addError(key: string, error: ValueError): boolean {
    if (this.#onUnreadable === undefined) return false;
    this.#errors.set(key, error);
    this.#wake?.();
    return true;
  }

  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  async *read(): AsyncGenerator<Change, void, void> {
    for (;;) {
      // The callback runs here, so that an exception from it reaches the reader's loop.
      for (const [key, error] of this.#errors) {
        this.#errors.delete(key);
        this.#onUnreadable?.(error);
      }
      const next = this.#changes.shift();
      if (next !== undefined) {
        yield next;
        continue;
      }
      if (this.#isEnded) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = null;
    }
  }

  #merge(): void {
    const latest = new Map<string, Change>();
    for (const change of this.#changes) {
      const earlier = latest.get(change.key);
      latest.delete(change.key);
      latest.set(
        change.key,
        earlier === undefined ? change : { ...change, previous: earlier.previous },
      );
    }
    this.#changes = [...latest.values()];
  }
}
