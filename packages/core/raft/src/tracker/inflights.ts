/**
 * The window of in-flight appends to one follower. Stores each message's last index and payload
 * size, oldest first, in a ring buffer that grows as needed. docs/spec/raft.md 11.6.
 *
 * Indexes are strictly ascending. The byte limit is soft: one message may exceed it. The message
 * limit protects the transport's queues, so it excludes messages that are known to have arrived.
 */

import { AssertionError } from "@kvorum/base";

const FIRST_CAPACITY = 16;

export class Inflights {
  readonly maxMessages: number;
  /** 0 means no cap on bytes. */
  readonly maxBytes: number;
  count = 0;
  bytes = 0;
  /** How many of the oldest messages the follower has received without acknowledging them. */
  receivedCount = 0;
  /** A ring buffer of (index, bytes) pairs that starts at #start. Empty until first used. */
  #ring: number[] = [];
  #capacity = 0;
  #start = 0;

  constructor(caps: { readonly maxMessages: number; readonly maxBytes: number }) {
    this.maxMessages = caps.maxMessages;
    this.maxBytes = caps.maxBytes;
  }

  isFull(): boolean {
    if (this.count - this.receivedCount >= this.maxMessages) return true;
    return this.maxBytes !== 0 && this.bytes >= this.maxBytes;
  }

  /** Records a sent message. Throws an AssertionError if the window is full. */
  add(lastIndex: number, bytes: number): void {
    if (this.isFull()) throw new AssertionError("cannot add into a full inflights window");
    if (this.count === this.#capacity) this.#grow();
    let slot = this.#start + this.count;
    if (slot >= this.#capacity) slot -= this.#capacity;
    this.#ring[slot * 2] = lastIndex;
    this.#ring[slot * 2 + 1] = bytes;
    this.count++;
    this.bytes += bytes;
  }

  /** Frees every message whose last index is at most `index`. */
  freeUpTo(index: number): void {
    while (this.count > 0 && this.#ring[this.#start * 2]! <= index) {
      this.bytes -= this.#ring[this.#start * 2 + 1]!;
      this.count--;
      if (this.receivedCount > 0) this.receivedCount--;
      if (++this.#start === this.#capacity) this.#start = 0;
    }
    if (this.count === 0) this.#start = 0;
  }

  /** Records that the follower has received every message whose last index is at most `index`. */
  receivedUpTo(index: number): void {
    while (this.receivedCount < this.count && this.#indexAt(this.receivedCount) <= index) {
      this.receivedCount++;
    }
  }

  clear(): void {
    this.count = 0;
    this.receivedCount = 0;
    this.bytes = 0;
    this.#start = 0;
  }

  /** Returns the last index of each in-flight message, oldest first. Used by checks and tests. */
  indexes(): number[] {
    return Array.from({ length: this.count }, (_, position) => this.#indexAt(position));
  }

  #indexAt(position: number): number {
    return this.#ring[((this.#start + position) % this.#capacity) * 2]!;
  }

  clone(): Inflights {
    const copy = new Inflights(this);
    copy.count = this.count;
    copy.receivedCount = this.receivedCount;
    copy.bytes = this.bytes;
    copy.#ring = this.#ring.slice();
    copy.#capacity = this.#capacity;
    copy.#start = this.#start;
    return copy;
  }

  #grow(): void {
    const capacity = this.#capacity === 0 ? FIRST_CAPACITY : this.#capacity * 2;
    const ring: number[] = [];
    for (let i = 0; i < this.count; i++) {
      const slot = (this.#start + i) % this.#capacity;
      ring.push(this.#ring[slot * 2]!, this.#ring[slot * 2 + 1]!);
    }
    while (ring.length < capacity * 2) ring.push(0);
    this.#ring = ring;
    this.#capacity = capacity;
    this.#start = 0;
  }
}
