/**
 * A connection's open streams, plus "lingering" streams that we closed while the peer may still be
 * sending. Frames for lingering streams are silently dropped (RFC 9113 section 5.1). The set of
 * lingering streams is bounded. Late frames for streams that were evicted from the set are dropped
 * too, because thousands of calls may time out together.
 */

import { SequenceMap } from "@kvorum/base";
import type { Http2Stream } from "./stream.ts";

const MAX_LINGERING = 1_000;

export class StreamTable {
  readonly open: SequenceMap<Http2Stream> = new SequenceMap();
  /** Streams opened over the connection's lifetime, including rejected ones. */
  openedCount = 0;
  readonly #lingering = new Set<number>();
  /** The highest stream ID evicted from the lingering set. */
  #forgottenId = 0;

  get size(): number {
    return this.open.size;
  }

  get(id: number): Http2Stream | undefined {
    return this.open.get(id);
  }

  /** Returns whether this exact stream object is in the table. */
  holds(stream: Http2Stream): boolean {
    return this.open.get(stream.id) === stream;
  }

  /** Records that frames for this closed stream may still be in flight. */
  linger(id: number): void {
    this.#lingering.add(id);
    if (this.#lingering.size <= MAX_LINGERING) return;
    for (const oldest of this.#lingering) {
      this.#lingering.delete(oldest);
      this.#forgottenId = Math.max(this.#forgottenId, oldest);
      return;
    }
  }

  /**
   * Returns true if the frame should be dropped because the peer may not yet know that we closed
   * the stream. `endStream` marks the stream's last frame.
   */
  dropLingering(id: number, endStream: boolean): boolean {
    if (endStream && this.#lingering.delete(id)) return true;
    return this.#lingering.has(id) || id <= this.#forgottenId;
  }

  /**
   * Handles the peer's reset of a closed stream. Returns false if the peer should have known that
   * the stream was closed.
   */
  endLingering(id: number): boolean {
    return this.#lingering.delete(id);
  }

  /** Clears the table on connection close. Returns the streams that were open. */
  clear(): Http2Stream[] {
    const open = this.open.values();
    this.open.clear();
    this.#lingering.clear();
    return open;
  }
}
