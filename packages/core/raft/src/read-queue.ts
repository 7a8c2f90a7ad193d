/**
 * Queue of reads waiting for a quorum to confirm that this member is still the leader.
 * docs/spec/raft.md 14.3 and 14.4.
 *
 * Reads are numbered by position, starting at 1 in each term of leadership. A heartbeat carries the
 * latest position as eight little-endian bytes. The heartbeat response echoes the position, which
 * confirms all reads up to that position. Each member's confirmed position is stored in its
 * Progress.
 */

import type { Message } from "./messages.ts";

export interface WaitingRead {
  readonly request: Message;
  /** The read index: the commit index when the read arrived. */
  readonly index: number;
}

const POSITION_BYTES = 8;
const TWO_32 = 0x1_0000_0000;

export class ReadQueue {
  #confirmedCount = 0;
  #waiting: WaitingRead[] = [];

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** The position of the newest read. */
  get position(): number {
    return this.#confirmedCount + this.#waiting.length;
  }

  push(read: WaitingRead): void {
    this.#waiting.push(read);
  }

  /**
   * Removes and returns the reads up to `position`, oldest first. Call once a quorum has confirmed
   * that position.
   */
  confirm(position: number): readonly WaitingRead[] {
    const count = Math.min(position, this.position) - this.#confirmedCount;
    if (count <= 0) return [];
    this.#confirmedCount += count;
    return this.#waiting.splice(0, count);
  }

  /** Drops all pending reads. Their requesters will retry. */
  reset(): void {
    this.#confirmedCount = 0;
    this.#waiting = [];
  }

  /** Returns the heartbeat context, or null if no reads are pending. */
  context(): Uint8Array | null {
    if (this.#waiting.length === 0) return null;
    const context = new Uint8Array(POSITION_BYTES);
    let rest = this.position;
    for (let i = 0; rest > 0; i++) {
      context[i] = rest % 256;
      rest = Math.floor(rest / 256);
    }
    return context;
  }

  /**
   * Decodes the position from the context of a heartbeat response. Returns 0 if the context cannot
   * have come from this queue.
   */
  positionOf(context: Uint8Array): number {
    if (context.length !== POSITION_BYTES) return 0;
    const view = new DataView(context.buffer, context.byteOffset, POSITION_BYTES);
    const position = view.getUint32(4, true) * TWO_32 + view.getUint32(0, true);
    return position <= this.position ? position : 0;
  }
}
