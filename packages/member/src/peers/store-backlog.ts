/**
 * Bounds what other members can pile up here while the store does not write its batches, for a
 * defragmentation or a slow disk. Over the limit, appends are dropped as if the network had lost them, and
 * forwarded requests are refused. The leader is told of nothing that was not taken, and heartbeats go on,
 * so that nobody stands for election; they also bring the appends back once the store has caught up.
 *
 * A member that stops takes no more of them either: otherwise it would wait for its disk as long as
 * others write.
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
  /** A proposal that was dropped for lack of room. */
  readonly refused: (proposal: raftpb.Message) => void;
}

export class StoreBacklog {
  readonly #options: StoreBacklogOptions;
  #isOver = false;
  /** Once the member stops: what it still takes. */
  #passesAtEnd: ((message: raftpb.Message) => boolean) | null = null;

  constructor(options: StoreBacklogOptions) {
    this.#options = options;
  }

  /** The messages that raft may have now. */
  admit(messages: readonly raftpb.Message[]): readonly raftpb.Message[] {
    if (this.#passesAtEnd !== null) return messages.filter(this.#passesAtEnd);
    const { backend, limits, logger, refused } = this.#options;
    const { pendingBytes } = backend;
    const wasOver = this.#isOver;
    this.#isOver = pendingBytes > limits.pendingBackendBytes;
    if (!this.#isOver) return messages;
    if (!wasOver) {
      logger.warn("taking no entries of other members until the store has written its batches", {
        "pending-bytes": pendingBytes,
      });
    }
    return messages.filter((message) => {
      if (!bringsLoad(message)) return true;
      if (message.type === MessageType.MsgProp) refused(message);
      return false;
    });
  }

  /** The member stops. Requests go on through it to the next leader, unless it leads to the end. */
  end({ isLeader }: { readonly isLeader: boolean }): void {
    this.#passesAtEnd = (message) =>
      !bringsLoad(message) || (message.type === MessageType.MsgProp && !isLeader);
  }
}

/** Changes of the membership are few, and nobody proposes them again. */
function bringsLoad({ type, entries }: raftpb.Message): boolean {
  if (type === MessageType.MsgApp) return true;
  if (type !== MessageType.MsgProp) return false;
  return entries.every(({ Type }) => Type === raftpb.EntryType.EntryNormal);
}
