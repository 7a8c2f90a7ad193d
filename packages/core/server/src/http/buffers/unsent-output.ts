/** Accounts for the output of a gateway call until its client has read it. */

import type { HttpExchange } from "../exchange.ts";
import type { BufferBudget, BufferHolder } from "./buffer-budget.ts";
import { type MeasuredOutput, outputProgress } from "./output-progress.ts";

type Exchange = MeasuredOutput & Pick<HttpExchange, "destroy" | "remoteAddress">;

export class UnsentOutput implements BufferHolder {
  readonly remoteAddress: string;
  readonly #exchange: Exchange;
  readonly #budget: BufferBudget;
  readonly #discard: () => void;
  #queuedBytes = 0;
  #reservedBytes = 0;
  #isClosed = false;

  /** @param discard - drops the queued output after an eviction. */
  constructor(exchange: Exchange, budget: BufferBudget, discard: () => void) {
    this.remoteAddress = exchange.remoteAddress;
    this.#exchange = exchange;
    this.#budget = budget;
    this.#discard = discard;
  }

  get budgetedBytes(): number {
    return this.#isClosed
      ? 0
      : Math.max(this.#reservedBytes, this.#queuedBytes + this.#exchange.bufferedBytes);
  }

  get progress(): number | null {
    return outputProgress(this.#exchange);
  }

  /** Call after a write, or with the change in the memory that has not been written yet. */
  update(queuedBytes = 0): void {
    this.#queuedBytes += queuedBytes;
    this.#budget.update(this);
  }

  /** Replaces the reservation for output that the handler has not produced yet. */
  reserve(bytes: number): void {
    this.#reservedBytes = bytes;
    this.update();
  }

  /** Call when the client has disconnected. */
  close(): void {
    this.#isClosed = true;
    this.#budget.remove(this);
  }

  evict(): void {
    this.close();
    this.#discard();
    this.#exchange.destroy();
  }
}
