/**
 * Reads complete request bodies, enforcing a size limit per body and a limit on their total size.
 */

import type { Timers } from "@kvorum/base";
import type { HttpExchange } from "../exchange.ts";
import { BODY_STALL_MS, MAX_BODIES_BYTES, MAX_BODY_BYTES, SMALL_MESSAGE_BYTES } from "../limits.ts";
import { plainError } from "../plain-response.ts";
import type { BufferHolder } from "./buffer-budget.ts";
import type { BufferedMessages } from "./buffered-messages.ts";
import type { HttpBuffers } from "./http-buffers.ts";
import { Upload } from "./upload.ts";

/** Until a write is applied, it is in memory as a body, a request and a log entry. */
const WRITE_COPIES = 3;

export class BodyReading {
  readonly #timers: Timers;
  readonly #buffers: HttpBuffers;
  readonly #ceiling: BufferedMessages;

  constructor(timers: Timers, buffers: HttpBuffers) {
    this.#buffers = buffers;
    this.#ceiling = buffers.createCeiling("request", MAX_BODIES_BYTES);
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
      upload.hold(0);
      return chunks.splice(0);
    };
    const upload = new Upload({
      exchange,
      maxBytes,
      buffers: this.#buffers,
      timers: this.#timers,
      ceiling: this.#ceiling,
      pause: () => {
        stall.cancel();
        exchange.pauseBody(true);
      },
      resume: () => {
        if (!isDone) stall = watchStall();
        exchange.resumeBody();
      },
      evict: () => {
        if (finish() !== null) evicted();
      },
    });
    const deliver = (): void => {
      const body = finish();
      if (body === null) return;
      done(Buffer.concat(body));
      if (upload.progress >= SMALL_MESSAGE_BYTES && this.#buffers.requests.isLimited)
        this.#holdUntilResponse(exchange, upload);
    };
    exchange.onGone(finish);
    exchange.readBody({
      onChunk: (chunk) => {
        if (isDone) return;
        stall.cancel();
        chunks.push(chunk);
        upload.progress += chunk.length;
        if (!upload.isWaiting && !upload.hasArrived) stall = watchStall();
        if (upload.progress > maxBytes) {
          finish();
          exchange.setHeader("Connection", "close");
          done(null);
        } else upload.hold(upload.progress);
      },
      onEnd: () => upload.complete(deliver),
    });
  }

  /**
   * Keeps a complete body in the budget or its reserve, so that uploads are not read faster than
   * they are applied.
   */
  #holdUntilResponse(exchange: HttpExchange, upload: Upload): void {
    const bytes = upload.progress;
    let isReleased = false;
    const release = (): void => {
      isReleased = true;
    };
    exchange.onGone(release);
    const holder: BufferHolder = {
      remoteAddress: exchange.remoteAddress,
      progress: null,
      evict: release,
      get budgetedBytes() {
        // A request that can wait indefinitely, such as for a lock, must not block other uploads.
        return isReleased || exchange.hasBegun || !exchange.respondsAfterHalfClose
          ? 0
          : WRITE_COPIES * bytes;
      },
    };
    this.#buffers.requests.takeOver(holder, upload);
  }
}
