/**
 * Splits an event-loop iteration into phases: read from every ready socket, handle all input, then
 * write. Alternating between system calls, TLS and request handlers for each connection would evict
 * the code and data of each from the CPU's caches.
 *
 * Only small reads are deferred, so a connection that sends a lot is still paused in time. A client
 * that is the only one sending is served immediately.
 */

import { referencedTimers } from "@kvorum/base/system";
import { uninitialized } from "../core/byte-copy.ts";

/** The input that can wait. A full buffer ends the read phase early. */
const BUFFER_BYTES = 256 << 10;
/** The input of one connection that can wait. */
export const MAX_DEFERRED_BYTES = 16 << 10;

export interface PhasedLink {
  /** The input that waits for `handleInput`. Only `IoPhases` changes it. */
  deferredBytes: number;
  /** Whether earlier input waits for the scheduler. Resets in further input must be seen before it runs. */
  readonly hasBacklog: boolean;
  /** Processes input without writing. `chunk` is not retained. */
  handleInput(chunk: Uint8Array): void;
  /** Writes the output of `handleInput`. */
  writeOutput(): void;
}

export class IoPhases {
  readonly #buffer = uninitialized(BUFFER_BYTES);
  /** The owner of each chunk in the buffer, and the offset at which the chunk ends. */
  #links: PhasedLink[] = [];
  #ends: number[] = [];
  #usedBytes = 0;
  #lastLink: PhasedLink | null = null;
  #isScheduled = false;

  /** Copies a chunk for the next phase. Returns false if the caller must handle it now. */
  defer(link: PhasedLink, chunk: Uint8Array): boolean {
    const isSameLink = link === this.#lastLink;
    this.#lastLink = link;
    if (link.deferredBytes === 0 && (link.hasBacklog || (isSameLink && this.#usedBytes === 0))) {
      return false;
    }
    if (link.deferredBytes + chunk.length > MAX_DEFERRED_BYTES) {
      this.finish(link);
      return false;
    }
    if (this.#usedBytes + chunk.length > BUFFER_BYTES) this.#run();
    this.#buffer.set(chunk, this.#usedBytes);
    this.#usedBytes += chunk.length;
    link.deferredBytes += chunk.length;
    // TLS delivers each record of one read separately.
    if (this.#links.at(-1) === link) this.#ends.pop();
    else this.#links.push(link);
    this.#ends.push(this.#usedBytes);
    if (!this.#isScheduled) referencedTimers.soon(this.#endIteration);
    this.#isScheduled = true;
    return true;
  }

  /** Ends the read phase now if the link has deferred input. */
  finish(link: PhasedLink): void {
    if (link.deferredBytes > 0) this.#run();
  }

  readonly #endIteration = (): void => {
    this.#isScheduled = false;
    this.#run();
  };

  #run(): void {
    const [links, ends] = [this.#links, this.#ends];
    this.#links = [];
    this.#ends = [];
    this.#usedBytes = 0;
    for (let i = 0, start = 0; i < links.length; start = ends[i++]!) {
      links[i]!.deferredBytes = 0;
      links[i]!.handleInput(this.#buffer.subarray(start, ends[i]));
    }
    for (const link of links) link.writeOutput();
  }
}
