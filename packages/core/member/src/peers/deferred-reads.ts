/**
 * Defers the followers' read index requests until the next tick while the leader is overloaded.
 * Each request causes a heartbeat and a response from every follower, which would lengthen the
 * backlog that delays the writes. Deferred requests share one batch of messages.
 */

import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";

export interface DeferredReadsOptions {
  /** See `Leadership.isOverloaded`. */
  readonly isOverloaded: () => boolean;
  readonly receive: (messages: readonly raftpb.Message[]) => void;
}

export class DeferredReads {
  readonly #options: DeferredReadsOptions;
  readonly #requests: raftpb.Message[] = [];

  constructor(options: DeferredReadsOptions) {
    this.#options = options;
  }

  /** Returns the messages that may be passed to raft now. */
  admit(messages: readonly raftpb.Message[]): readonly raftpb.Message[] {
    if (!messages.some(isRead) || !this.#options.isOverloaded()) return messages;
    for (const message of messages) if (isRead(message)) this.#requests.push(message);
    return messages.filter((message) => !isRead(message));
  }

  tick(): void {
    if (this.#requests.length > 0) this.#options.receive(this.#requests.splice(0));
  }
}

function isRead({ type }: raftpb.Message): boolean {
  return type === MessageType.MsgReadIndex;
}
