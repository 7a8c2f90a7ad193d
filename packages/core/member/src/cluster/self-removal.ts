/**
 * Stops a member that was removed from its cluster. The member is stopped only once, and the
 * shutdown is delayed if peers still need the member.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";

/** This member was permanently removed from the cluster. */
export class MemberRemoved extends Error {
  override readonly name = "MemberRemoved";

  constructor() {
    super("the member has been permanently removed from the cluster");
  }
}

export class SelfRemoval {
  readonly #options: {
    readonly id: bigint;
    readonly timers: Timers;
    readonly logger: Logger;
    readonly removed: (error: MemberRemoved) => void;
  };
  #timer: TimerHandle | null = null;
  #hasStopped = false;

  constructor(options: {
    id: bigint;
    timers: Timers;
    logger: Logger;
    removed: (error: MemberRemoved) => void;
  }) {
    this.#options = options;
  }

  /** Reports the removal after `delayMs`. Has no effect after the first call or after `stop`. */
  leave(delayMs: number): void {
    if (this.#timer !== null || this.#hasStopped) return;
    const { id, timers, logger, removed } = this.#options;
    this.#timer = timers.after(delayMs, () => {
      const error = new MemberRemoved();
      logger.warn(error.message, { "local-member-id": memberIdText(id) });
      removed(error);
    });
  }

  stop(): void {
    this.#hasStopped = true;
    this.#timer?.cancel();
  }
}
