/** Admits messages in FIFO order while their total size fits a limit. One is always admitted. */

import type { Http2Stream } from "./stream.ts";

export class AdmissionQueue {
  /** The size of each stream's message. */
  readonly waiting = new Map<Http2Stream, number>();
  readonly admitted = new Map<Http2Stream, number>();
  #admittedBytes = 0;

  /** Admits and returns the oldest waiting stream, or returns null if its message does not fit. */
  next(limitBytes: number): Http2Stream | null {
    for (const [stream, bytes] of this.waiting) {
      if (this.admitted.size > 0 && this.#admittedBytes + bytes > limitBytes) break;
      this.waiting.delete(stream);
      this.admitted.set(stream, bytes);
      this.#admittedBytes += bytes;
      return stream;
    }
    return null;
  }

  /** Returns whether the stream was waiting or admitted. */
  remove(stream: Http2Stream): boolean {
    // No stream waits unless another one is admitted.
    if (this.admitted.size === 0) return false;
    this.#admittedBytes -= this.admitted.get(stream) ?? 0;
    return this.admitted.delete(stream) || this.waiting.delete(stream);
  }
}
