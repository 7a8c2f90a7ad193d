/**
 * Gives a revision to changes that alter query results without a write, such as a change of
 * permissions. The member writes `INDEX_FLOOR_KEY` after such a change. Every index that was served
 * before that write is lower than its revision, so each watcher reads its result again.
 */

import type { Timers } from "@kvorum/base";
import { INDEX_FLOOR_KEY } from "@kvorum/catalog";
import type { Etcd } from "@kvorum/library";
import type { ExtensionHost } from "@kvorum/server/extension";
import { Wakeup } from "../../wakeup.ts";
import { INDEX_FLOOR_RETRY_MS } from "../limits.ts";

type Host = Pick<ExtensionHost, "log" | "onApplied" | "replica" | "run" | "stopping"> & {
  readonly timers: Timers;
};

/** The auth state of a cluster that has never had a user or a role. It needs no key. */
const INITIAL_AUTH_STATE = "1,false";

export class IndexFloor {
  readonly #host: Host;
  readonly #etcd: Pick<Etcd, "transaction">;
  readonly #wakeup: Wakeup;
  #recordedAuthState = INITIAL_AUTH_STATE;
  /** The number of calls of `raise()` that no write has covered yet. */
  #raisesCount = 0;
  #writing: Promise<void> | null = null;
  #hasFailed = false;

  /** Starts a background task, so call it from the extension's `start`. */
  constructor(host: Host, etcd: Pick<Etcd, "transaction">) {
    this.#host = host;
    this.#etcd = etcd;
    this.#wakeup = new Wakeup(host.timers);
    host.onApplied(() => {
      if (!this.#hasFailed && this.#isDue) this.#wakeup.notify();
    });
    host.run("record changes of permissions", () => this.#run());
  }

  /** Changes whenever the permissions of any caller may have changed, and never repeats. */
  get authState(): string {
    const { authRevision, isAuthEnabled } = this.#host.replica;
    return `${authRevision},${isAuthEnabled}`;
  }

  /** Reports a change that only this member knows of. */
  raise(): void {
    this.#raisesCount++;
    this.#wakeup.notify();
  }

  /**
   * Waits for a write that is due, so that a client does not get an index that is about to be
   * outdated. Reads must work while writes fail, so this method never rejects.
   */
  async settle(): Promise<void> {
    if (this.#hasFailed) return;
    // A write in progress may record an earlier state.
    if (this.#writing !== null && this.#canWrite) await this.#writing;
    if (!this.#hasFailed) await this.#writeIfDue();
  }

  /** Whether `settle` has nothing to wait for. */
  get isSettled(): boolean {
    return this.#writing === null && !this.#isDue;
  }

  get #isDue(): boolean {
    return this.#raisesCount > 0 || this.authState !== this.#recordedAuthState;
  }

  get #canWrite(): boolean {
    const { replica } = this.#host;
    return replica.expectsLeader && !replica.status().isLearner;
  }

  async #run(): Promise<void> {
    const { stopping } = this.#host;
    while (!stopping.aborted) {
      await this.#writeIfDue();
      await this.#wakeup.wait(stopping, this.#isDue ? INDEX_FLOOR_RETRY_MS : Infinity);
    }
  }

  async #writeIfDue(): Promise<void> {
    if (!this.#isDue || !this.#canWrite) return;
    this.#writing ??= this.#write().finally(() => {
      this.#writing = null;
    });
    await this.#writing;
  }

  async #write(): Promise<void> {
    const [key, value, raisesCount] = [INDEX_FLOOR_KEY, this.authState, this.#raisesCount];
    const put = [{ put: key, value }];
    try {
      // Every member sees a change of permissions, but only the first one needs to record it.
      await this.#etcd.transaction(
        raisesCount > 0 ? { do: put } : { if: [{ key, value }], else: put },
      );
      this.#recordedAuthState = value;
      this.#raisesCount -= raisesCount;
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed && !this.#host.stopping.aborted)
        this.#host.log.warn("failed to advance the index of blocking queries; retrying", {
          error: error as Error,
        });
      // The write may have come from `settle()`, while the background task has no retry scheduled.
      if (!this.#hasFailed) this.#wakeup.notify();
      this.#hasFailed = true;
    }
  }
}
