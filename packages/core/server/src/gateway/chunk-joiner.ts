/**
 * Joins the text of one message into one HTTP chunk, because some clients parse each chunk as a
 * message. The text is still generated one step at a time. If it exceeds its size limit or the
 * shared memory, it is passed on in several chunks.
 */

import type { TextChunk } from "./text-output.ts";

/** The memory that several joiners share. */
export interface JoinBudget {
  freeBytes: number;
}

export class ChunkJoiner {
  readonly #maxBytes: number;
  readonly #budget: JoinBudget;
  readonly #held: Uint8Array[] = [];
  #chargedBytes = 0;
  #isSplit = false;

  constructor(maxBytes: number, budget: JoinBudget = { freeBytes: maxBytes }) {
    this.#maxBytes = maxBytes;
    this.#budget = budget;
  }

  /** Adds a part of the message. */
  *add(chunks: Iterable<string>): Generator<TextChunk> {
    for (const chunk of chunks) {
      if (this.#isSplit) yield chunk;
      else if (this.#hold(Buffer.from(chunk, "utf8"))) yield "";
      else {
        this.#isSplit = true;
        while (this.#held.length > 0) yield this.#held.shift()!;
        this.release();
      }
    }
  }

  /** Adds the last part. The memory stays charged until the step after the joined chunk. */
  *end(chunks: Iterable<string>): Generator<TextChunk> {
    yield* this.add(chunks);
    if (this.#held.length > 0) yield Buffer.concat(this.#held.splice(0));
    this.release();
  }

  /** Returns the memory to the budget. Call it if the message is abandoned. */
  release(): void {
    this.#budget.freeBytes += this.#chargedBytes;
    this.#chargedBytes = 0;
  }

  /** Returns false if a limit is exceeded. */
  #hold(bytes: Uint8Array): boolean {
    if (bytes.length > 0) this.#held.push(bytes);
    this.#chargedBytes += bytes.length;
    this.#budget.freeBytes -= bytes.length;
    return this.#chargedBytes <= this.#maxBytes && this.#budget.freeBytes >= 0;
  }
}
