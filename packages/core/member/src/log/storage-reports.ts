/**
 * Deduplicates storage acknowledgments to raft. While entries are being written, raft attaches
 * their acknowledgment to every append, because it cannot know which append completes first. Every
 * acknowledgment after the first is stale, and raft would log each stale acknowledgment.
 */

import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";

export class StorageReports {
  #term = 0;
  #index = 0;
  #logTerm = 0;

  /**
   * Whether the response must be delivered to raft. Call in the order in which raft created the
   * responses. A duplicate is delivered if it belongs to a new term, because raft ignored the
   * response from the old term. Snapshot responses are always delivered.
   */
  shouldDeliver(response: raftpb.Message): boolean {
    if (response.type !== MessageType.MsgStorageAppendResp || response.snapshot !== null) {
      return true;
    }
    const { term, index, logTerm } = response;
    if (term === this.#term && index === this.#index && logTerm === this.#logTerm) return false;
    this.#term = term;
    this.#index = index;
    this.#logTerm = logTerm;
    return true;
  }
}
