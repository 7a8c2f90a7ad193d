/**
 * A key that its owner rewrites with retries. Each put requires the last known revision, so a
 * delayed attempt cannot overwrite a later value.
 */

import { equalBytes } from "@kvorum/base";
import type { Key } from "../keys.ts";
import { MAX_UPDATE_ATTEMPTS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";

export class GuardedKey {
  readonly #store: Store<Uint8Array>;
  readonly #key: Key;
  readonly #createRevision: number | null;
  #revision: number;

  /** @param createRevision - if set, the key is written only while it has this create revision. */
  constructor(store: Store<unknown>, key: Key, createRevision: number | null = null) {
    this.#store = store.bytes().retrying();
    this.#key = key;
    this.#createRevision = createRevision;
    this.#revision = createRevision ?? 0;
  }

  /**
   * Returns false if the key does not have the required create revision.
   *
   * @param latestValue - called again after a conflict, so that the last of concurrent calls wins.
   */
  async put(latestValue: () => Uint8Array, lease: bigint, options: CallOptions): Promise<boolean> {
    const key = this.#key;
    const createRevision = this.#createRevision;
    const isOwned = createRevision === null ? [] : [{ key, createRevision }];
    for (let attempt = 0; attempt < MAX_UPDATE_ATTEMPTS; attempt++) {
      const outcome = await this.#store.transaction(
        {
          if: [{ key, revision: this.#revision }, ...isOwned],
          do: [{ put: key, value: latestValue(), lease }, { get: key }],
          else: [{ get: key }],
        },
        options,
      );
      const entry = outcome.succeeded ? outcome.results[1] : outcome.results[0];
      if (createRevision !== null && entry?.createRevision !== createRevision) return false;
      this.#revision = entry?.revision ?? 0;
      if (outcome.succeeded) return true;
      if (entry?.lease === lease && equalBytes(entry.valueBytes, latestValue())) return true;
    }
    throw new Error(`the write failed after ${MAX_UPDATE_ATTEMPTS} conflicts with other writers`);
  }
}
