/**
 * Leadership transfer, on an operator's request or before shutdown. Raft aborts a transfer after an
 * election timeout. Callers are notified only when the target becomes leader, so they need their
 * own timeout.
 */

import type { RawNode } from "@kvorum/raft";
import type { EffectLoop } from "../log/effect-loop.ts";

interface Waiting {
  readonly target: bigint;
  readonly done: () => void;
}

export class LeadershipTransfer {
  readonly #node: RawNode;
  readonly #loop: EffectLoop;
  #waiting: Waiting[] = [];

  constructor(options: { node: RawNode; loop: EffectLoop }) {
    this.#node = options.node;
    this.#loop = options.loop;
  }

  /**
   * Starts a transfer and calls `done` once `target` is the leader. Returns a function that cancels
   * the wait.
   */
  start(target: bigint, done: () => void): () => void {
    const waiting = { target, done };
    this.#waiting.push(waiting);
    this.#loop.run(() => this.#node.transferLeader(target));
    return () => {
      this.#waiting = this.#waiting.filter((other) => other !== waiting);
    };
  }

  leaderChanged(leaderId: bigint): void {
    const settled = this.#waiting.filter(({ target }) => target === leaderId);
    this.#waiting = this.#waiting.filter(({ target }) => target !== leaderId);
    for (const { done } of settled) done();
  }
}
