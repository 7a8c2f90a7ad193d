/**
 * A watch on keys of the v2 API as an answer without an end, or with one after the first event. The
 * head goes out at once. A client that does not read its events loses the stream: it asks again,
 * from the index after the last one it has seen.
 */

import type { WorkQueue } from "@kvorum/base";
import type { ByteText, Keyspace, KeyspaceEvent, KeyspaceWatch } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { MAX_WAITING_EVENTS } from "./limits.ts";

/** Performs one step of writing an event; returns true if more steps remain. */
export type Delivery = () => boolean;

export interface WatchAnswerOptions {
  readonly path: ByteText;
  readonly isRecursive: boolean;
  readonly isStream: boolean;
  /** The texts of an event, after some steps where it is long. */
  readonly render: (event: KeyspaceEvent) => readonly string[] | Generator<void, readonly string[]>;
  /** Shared by all watchers, since one change can have ten thousand of them. */
  readonly queue: WorkQueue<Delivery>;
  readonly ended: () => void;
}

export class WatchAnswer implements KeyspaceWatch {
  readonly path: ByteText;
  readonly isRecursive: boolean;
  readonly isStream: boolean;
  readonly #exchange: HttpExchange;
  readonly #options: WatchAnswerOptions;
  /** Events that are not written yet, and those that were while the client took nothing. */
  #queuedCount = 0;
  #waitingCount = 0;
  #cancel: (() => void) | null = null;
  #isOver = false;

  constructor(exchange: HttpExchange, options: WatchAnswerOptions) {
    this.#exchange = exchange;
    this.#options = options;
    this.path = options.path;
    this.isRecursive = options.isRecursive;
    this.isStream = options.isStream;
  }

  /**
   * @param setHeaders - called once it is certain that the watch is accepted.
   * @throws KeyspaceError indexCleared; nothing is answered then.
   */
  start(keyspace: Keyspace, sinceIndex: number, setHeaders: () => void): void {
    const cancel = keyspace.watch(this, sinceIndex);
    this.#cancel = cancel;
    setHeaders();
    this.#exchange.onGone(() => this.end());
    this.#exchange.answersHalfClosed = false;
    this.#exchange.onDrain(() => {
      this.#waitingCount = 0;
    });
    this.#exchange.begin(200);
  }

  /** What is replayed comes in one go; only live events can be too many. */
  deliver(event: KeyspaceEvent): void {
    if (this.#cancel !== null && this.#queuedCount >= MAX_WAITING_EVENTS) {
      this.end();
      return;
    }
    this.#queuedCount++;
    const { queue, render } = this.#options;
    let rendering: ReturnType<typeof render> | undefined;
    queue.push(() => {
      rendering ??= this.#isOver ? [] : render(event);
      const step =
        "next" in rendering ? rendering.next() : { done: true as const, value: rendering };
      if (step.done === true) this.#writeNow(step.value);
      return step.done !== true;
    });
    queue.post();
  }

  /** In one go: an end must not come in the middle of an event. */
  #writeNow(texts: readonly string[]): void {
    this.#queuedCount--;
    if (this.#isOver) return;
    let hasRoom = true;
    for (const text of texts) hasRoom = this.#exchange.write(text);
    if (!this.isStream) this.end();
    else if (!hasRoom && ++this.#waitingCount > MAX_WAITING_EVENTS) this.end();
  }

  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancel?.();
    this.#exchange.end();
    this.#options.ended();
  }
}
