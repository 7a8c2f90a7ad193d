/**
 * Applies backpressure to peers while a defragmentation or a slow disk keeps the store from
 * flushing its batches. Above the limit, appends are dropped as if lost by the network, and
 * forwarded requests are rejected. Dropped messages are never acknowledged. Heartbeats are still
 * processed, so no election starts, and appends resume once the store has caught up.
 *
 * A member that is shutting down also drops appends and forwarded requests. Otherwise it would keep
 * waiting for its disk for as long as other members write.
 */

import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import type { Backend } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { FlowLimits } from "../common/limits.ts";

export interface StoreBacklogOptions {
  readonly backend: Pick<Backend, "pendingBytes">;
  readonly logger: Pick<Logger, "warn">;
  readonly limits: Pick<FlowLimits, "pendingBackendBytes">;
  /** Called with a proposal that was dropped because of the limit. */
  readonly rejected: (proposal: raftpb.Message) => void;
}

export class StoreBacklog {
  readonly #options: StoreBacklogOptions;
  #isOverLimit = false;
  /** During shutdown, selects the messages that are still accepted. */
  #passesAtEnd: ((message: raftpb.Message) => boolean) | null = null;

  constructor(options: StoreBacklogOptions) {
    this.#options = options;
  }

  /** Returns the messages that may be passed to raft now. */
  admit(messages: readonly raftpb.Message[]): readonly raftpb.Message[] {
    if (this.#passesAtEnd !== null) return messages.filter(this.#passesAtEnd);
    const { backend, limits, logger, rejected } = this.#options;
    const { pendingBytes } = backend;
    const wasOverLimit = this.#isOverLimit;
    this.#isOverLimit = pendingBytes > limits.pendingBackendBytes;
    if (!this.#isOverLimit) return messages;
    if (!wasOverLimit) {
      logger.warn("dropping entries from peers until pending backend batches are flushed", {
        "pending-bytes": pendingBytes,
      });
    }
    return messages.filter((message) => {
      if (!bringsLoad(message)) return true;
      if (message.type === MessageType.MsgProp) rejected(message);
      return false;
    });
  }

  /**
   * Call on shutdown. Proposals are still accepted and forwarded to the next leader, unless this
   * member remains the leader.
   */
  end({ isLeader }: { readonly isLeader: boolean }): void {
    this.#passesAtEnd = (message) =>
      !bringsLoad(message) || (message.type === MessageType.MsgProp && !isLeader);
  }
}

/**
 * Whether a message is subject to backpressure. Membership changes are exempt: they are rare and
 * not retried.
 */
function bringsLoad({ type, entries }: raftpb.Message): boolean {
  if (type === MessageType.MsgApp) return true;
  if (type !== MessageType.MsgProp) return false;
  return entries.every(({ Type }) => Type === raftpb.EntryType.EntryNormal);
}
