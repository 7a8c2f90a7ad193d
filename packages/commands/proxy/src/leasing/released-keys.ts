/**
 * Tracks released keys until the cluster has deleted their ownership records. Deletions are
 * batched.
 */

import type { Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import { ClientError } from "@kvorum/transport";
import { MAX_OPERATIONS, OWNER_RETRY_MS } from "../limits.ts";

type OwnRecord = readonly [name: string, createRevision: number];

export class GivenUpKeys {
  readonly #timers: Timers;
  readonly #release: (records: readonly OwnRecord[]) => Promise<void>;
  #records = new Map<string, number>();
  #isRunning = false;

  /**
   * @param release - deletes the given records; throws a ClientError if the deletion is not
   *   confirmed.
   */
  constructor(options: {
    readonly timers: Timers;
    readonly release: (records: readonly OwnRecord[]) => Promise<void>;
  }) {
    this.#timers = options.timers;
    this.#release = options.release;
  }

  has(name: string): boolean {
    return this.#records.has(name);
  }

  add(name: string, createRevision: number): void {
    // If there are two records for the same key, only the newer record can still exist.
    this.#records.set(name, Math.max(createRevision, this.#records.get(name) ?? 0));
    if (this.#isRunning) return;
    this.#isRunning = true;
    void this.#run();
  }

  /** Drops the pending records, which were deleted together with their lease. */
  clear(): void {
    this.#records = new Map();
  }

  async #run(): Promise<void> {
    while (this.#records.size > 0) {
      const records = this.#records;
      const batch = [...records.entries()].slice(0, MAX_OPERATIONS);
      try {
        await this.#release(batch);
        for (const [name, createRevision] of batch) {
          if (records.get(name) === createRevision) records.delete(name);
        }
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        await pause(OWNER_RETRY_MS, undefined, this.#timers);
      }
    }
    this.#isRunning = false;
  }
}
