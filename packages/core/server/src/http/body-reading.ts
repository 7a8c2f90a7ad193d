/**
 * Reads complete request bodies, enforcing a size limit per body and a limit on their total size.
 */

import type { Timers } from "@kvorum/base";
import type { HttpExchange } from "./exchange.ts";
import { IncompleteRequests } from "./incomplete-requests.ts";
import { BODY_STALL_MS, MAX_BODIES_BYTES, MAX_BODY_BYTES } from "./limits.ts";
import { plainError } from "./plain-response.ts";

export class BodyReading {
  readonly #timers: Timers;
  readonly #incomplete = new IncompleteRequests(MAX_BODIES_BYTES);

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Calls `done` once with the body, or with null if the body exceeds `maxBytes`. `done` is not
   * called if the client disconnects or stalls. If the request is evicted because the shared limit
   * is reached, `evicted` is called instead of `done`.
   */
  read(
    exchange: HttpExchange,
    done: (body: Buffer | null) => void,
    maxBytes = MAX_BODY_BYTES,
    evicted = (): void => plainError(exchange, 503, "503 Service Unavailable"),
  ): void {
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    let isDone = false;
    const watchStall = () => this.#timers.after(BODY_STALL_MS, () => exchange.destroy());
    let stall = watchStall();
    /**
     * Finishes the read, releases its share of the memory limit and returns the chunks. Returns
     * null if the read has already finished.
     */
    const finish = (): Uint8Array[] | null => {
      if (isDone) return null;
      isDone = true;
      stall.cancel();
      this.#incomplete.book(incomplete, 0);
      return chunks.splice(0);
    };
    const incomplete = {
      remoteAddress: exchange.remoteAddress,
      evict: () => {
        if (finish() !== null) evicted();
      },
    };
    exchange.onGone(finish);
    exchange.readBody({
      onChunk: (chunk) => {
        if (isDone) return;
        stall.cancel();
        stall = watchStall();
        chunks.push(chunk);
        sizeBytes += chunk.length;
        if (sizeBytes > maxBytes) {
          finish();
          exchange.setHeader("Connection", "close");
          done(null);
        } else this.#incomplete.book(incomplete, sizeBytes);
      },
      onEnd: () => {
        const body = finish();
        if (body !== null) done(Buffer.concat(body));
      },
    });
  }
}
