/** Limits the deletions of one compaction that are waiting for the disk. */

import type { Backend } from "@kvorum/storage";
import { FIRST_PACE, nextPace } from "./compaction-pace.ts";

/** Deletions that each write adds to the window, so that a compaction keeps ahead of the writes. */
const DELETIONS_PER_WRITE = 2;

export interface DeletionWindowOptions {
  readonly backend: Pick<Backend, "flush" | "lastCommitMs">;
  readonly batchLimit: number;
  /** Returns the number of writes since the member started. */
  readonly writesCount: () => number;
}

/** The largest window, in batches. A disk that reaches it does not delay the compaction. */
const MAX_BATCHES = 4;

export class DeletionWindow {
  readonly #options: DeletionWindowOptions;
  #pace = FIRST_PACE;
  /** The number of writes whose deletions have been made. */
  #matchedWrites: number;
  /** Deletions that are not durable, and those that became durable since the pace was updated. */
  #pending = 0;
  #durable = 0;

  constructor(options: DeletionWindowOptions) {
    this.#options = options;
    this.#matchedWrites = options.writesCount();
  }

  /** Returns the number of deletions that the next batch may make, or 0 if it has to wait. */
  admit(): number {
    const { backend, batchLimit } = this.#options;
    if (this.#durable > 0) {
      const commit = { deletions: this.#durable, durationMs: backend.lastCommitMs };
      this.#pace = nextPace(this.#pace, commit, MAX_BATCHES * batchLimit);
      this.#durable = 0;
    }
    const free = Math.max(0, this.#pace.deletions - this.#pending);
    // Do not start a commit for a few deletions.
    const isWorthIt = this.#pending === 0 || free + this.#credit >= batchLimit;
    return isWorthIt ? free + this.#credit : 0;
  }

  /** Call after each batch. */
  deleted(count: number): void {
    const matched = Math.min(count, this.#credit);
    this.#matchedWrites += matched / DELETIONS_PER_WRITE;
    const paced = count - matched;
    if (paced === 0) return;
    this.#pending += paced;
    // A failed commit stops the member.
    this.#options.backend.flush(() => {
      this.#pending -= paced;
      this.#durable += paced;
    });
  }

  get #credit(): number {
    return DELETIONS_PER_WRITE * (this.#options.writesCount() - this.#matchedWrites);
  }
}
