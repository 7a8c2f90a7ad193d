/**
 * Writes the text of a response in order, generating it only as fast as the client reads. Long text
 * is generated in time-sliced chunks. A large value or a range of a million keys therefore does not
 * stall the member, and needs no full text copy in memory.
 */

import type { Scheduler } from "@kvorum/base";
import type { HttpExchange } from "../http/exchange.ts";

/** A string, or its UTF-8 bytes. An empty string writes nothing, and lets other work run. */
export type TextChunk = string | Uint8Array;

export interface TextOutputOptions {
  readonly exchange: Pick<HttpExchange, "write" | "end">;
  readonly scheduler: Scheduler;
  /** Called on backpressure. The owner must call `drained` once the client has caught up. */
  readonly onFull: () => void;
  /**
   * Called after `write` has returned false, once all queued text has been written and there is no
   * backpressure.
   */
  readonly onIdle: () => void;
}

export class TextOutput {
  readonly #options: TextOutputOptions;
  /** Queued output that has not been completely written yet. */
  readonly #waiting: Iterator<TextChunk, unknown>[] = [];
  #isFull = false;
  #isInWrite = false;
  #isEnding = false;
  #isStopped = false;

  constructor(options: TextOutputOptions) {
    this.#options = options;
  }

  /**
   * Writes a short string, or the chunks of a long one. Returns false if the caller should wait for
   * `onIdle`. If the caller writes more before `onIdle` is called, that output is queued.
   */
  write(text: string | Iterable<TextChunk>): boolean {
    if (this.#isStopped) return false;
    const mayWrite = this.#waiting.length === 0 && !this.#isFull;
    if (mayWrite && typeof text === "string") return this.#writeNow(text);
    this.#waiting.push((typeof text === "string" ? [text] : text)[Symbol.iterator]());
    if (!mayWrite) return false;
    this.#isInWrite = true;
    this.#options.scheduler.run("transfer", this.#step);
    this.#isInWrite = false;
    return this.#waiting.length === 0 && !this.#isFull;
  }

  /** Finishes the response after all queued text. */
  end(): void {
    this.#isEnding = true;
    if (this.#waiting.length === 0) this.#finish();
  }

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    if (this.#waiting.length === 0) this.#idle();
    else this.#options.scheduler.run("transfer", this.#step);
  }

  /** Discards the queued text because the client has disconnected. */
  stop(): void {
    this.#isStopped = true;
    this.#waiting.length = 0;
  }

  readonly #step = (): boolean => {
    const chunk = this.#waiting[0]?.next();
    if (chunk === undefined) return false;
    if (chunk.done !== true) return chunk.value === "" || this.#writeNow(chunk.value);
    this.#waiting.shift();
    if (this.#waiting.length > 0) return true;
    if (!this.#isInWrite) this.#idle();
    return false;
  };

  #idle(): void {
    if (this.#isEnding) this.#finish();
    else if (!this.#isStopped) this.#options.onIdle();
  }

  #writeNow(text: TextChunk): boolean {
    if (this.#options.exchange.write(text)) return true;
    this.#isFull = true;
    this.#options.onFull();
    return false;
  }

  #finish(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#options.exchange.end();
  }
}
