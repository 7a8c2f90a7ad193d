/**
 * Watches all changes to the ownership records. The proxy may acquire keys only while this watch is
 * active. Without the watch, it would miss revocation requests, and writers would keep waiting for
 * it to release its keys.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { mvccpb } from "@kvorum/proto";
import type { Logger } from "@kvorum/telemetry";
import { ClientError, type WatchResponse } from "@kvorum/transport";
import type { KeyRange } from "../grpc/key-range.ts";
import { OWNER_PULSE_MS, OWNER_RETRY_MS } from "../limits.ts";
import type { LeasingCluster, RecordWatch } from "./leasing-cluster.ts";

export interface RecordListenerOptions {
  readonly cluster: Pick<LeasingCluster, "watch">;
  readonly area: KeyRange;
  readonly timers: Timers;
  readonly log: Logger;
  readonly onEvent: (event: mvccpb.Event) => void;
  /** Called when events may have been missed. */
  readonly onGap: () => Promise<void>;
}

export class RecordListener {
  readonly #options: RecordListenerOptions;
  #isListening = false;
  #isClosed = false;
  #watch: RecordWatch | null = null;
  /** The start revision of the next watch; 0 to start at the current revision. */
  #nextRevision = 0;
  /** Whether a response has arrived since the last progress request. */
  #isAlive = true;

  constructor(options: RecordListenerOptions) {
    this.#options = options;
  }

  get isListening(): boolean {
    return this.#isListening;
  }

  /** Listens until close(). */
  async run(): Promise<void> {
    const { timers, log, onGap } = this.#options;
    let reported = "";
    while (!this.#isClosed) {
      const rejection = await this.#listen();
      this.#isListening = false;
      // If there was no error, the next watch resumes where this watch stopped.
      if (rejection !== null && !this.#isClosed) {
        if (reported !== rejection) log.warn("failed to enable key leasing", { error: rejection });
        reported = rejection;
        const hadBegun = this.#nextRevision > 0;
        this.#nextRevision = 0;
        if (hadBegun) await onGap();
      }
      if (this.#isClosed) return;
      await pause(OWNER_RETRY_MS, undefined, timers);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#watch?.cancel();
  }

  /**
   * Runs one watch. If the cluster cancels the watch, resolves with the reason. Otherwise resolves
   * with null.
   */
  async #listen(): Promise<string | null> {
    const { cluster, area, timers } = this.#options;
    const watch = cluster.watch(area, this.#nextRevision);
    this.#watch = watch;
    this.#isAlive = true;
    let timer: TimerHandle;
    const check = (): void => {
      // Cancel a watch that has not responded, because a connection can die without reporting an
      // error.
      if (!this.#isAlive) {
        watch.cancel();
        return;
      }
      this.#isAlive = false;
      watch.requestProgress();
      timer = timers.after(OWNER_PULSE_MS, check);
    };
    timer = timers.after(OWNER_PULSE_MS, check);
    try {
      for await (const response of watch) {
        this.#isAlive = true;
        if (response.canceled) return response.cancelReason;
        this.#hear(response);
      }
      return null;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return error.message;
    } finally {
      timer.cancel();
    }
  }

  #hear({ header, created, events, watchId }: WatchResponse): void {
    if (created) this.#isListening = true;
    // A member that runs an older etcd version may report progress before it has sent all events.
    if (watchId < 0n) return;
    const revision = events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0;
    // If a watch starts at a past revision, its creation response arrives before the past events.
    if (!created || this.#nextRevision === 0) this.#nextRevision = revision + 1;
    events.forEach(this.#options.onEvent);
  }
}
