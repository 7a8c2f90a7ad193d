/**
 * The response to a v2 watch, which either streams indefinitely or ends after the first event.
 * Headers are sent immediately. If a client does not read its events, the stream is closed. The
 * client must then start a new watch at the index after the last event that it received.
 */

import type { WorkQueue } from "@kvorum/base";
import type { ByteText, Keyspace, KeyspaceEvent, KeyspaceWatch } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { MAX_WAITING_EVENTS } from "./limits.ts";

/** Performs one step of writing an event; returns true if more steps remain. */
export type Delivery = () => boolean;

export interface WatchResponseOptions {
  readonly path: ByteText;
  readonly isRecursive: boolean;
  readonly isStream: boolean;
  /** Renders an event as strings, incrementally if it is long. */
  readonly render: (event: KeyspaceEvent) => readonly string[] | Generator<void, readonly string[]>;
  /**
   * The delivery queue. All watchers share it, because one change can notify ten thousand watchers.
   */
  readonly queue: WorkQueue<Delivery>;
  /** Whether the client may still read the path. Called before each event. */
  readonly isAllowed: () => boolean;
  readonly ended: () => void;
}

export class WatchResponse implements KeyspaceWatch {
  readonly path: ByteText;
  readonly isRecursive: boolean;
  readonly isStream: boolean;
  readonly #exchange: HttpExchange;
  readonly #options: WatchResponseOptions;
  /**
   * `#queuedCount` is the number of unwritten events. `#waitingCount` is the number of events that
   * were written while the client was not reading.
   */
  #queuedCount = 0;
  #waitingCount = 0;
  #cancel: (() => void) | null = null;
  #isDone = false;

  constructor(exchange: HttpExchange, options: WatchResponseOptions) {
    this.#exchange = exchange;
    this.#options = options;
    this.path = options.path;
    this.isRecursive = options.isRecursive;
    this.isStream = options.isStream;
  }

  /**
   * @param setHeaders - called once the watch is certain to be accepted.
   * @throws KeyspaceError indexCleared, in which case no response is sent.
   */
  start(keyspace: Keyspace, sinceIndex: number, setHeaders: () => void): void {
    const cancel = keyspace.watch(this, sinceIndex);
    this.#cancel = cancel;
    setHeaders();
    this.#exchange.onGone(() => this.#complete());
    this.#exchange.respondsAfterHalfClose = false;
    this.#exchange.onDrain(() => {
      this.#waitingCount = 0;
    });
    this.#exchange.begin(200);
  }

  /**
   * Queues an event. The queue limit applies only to live events, because events replayed from the
   * history arrive in a single burst.
   */
  deliver(event: KeyspaceEvent): void {
    if (this.#cancel !== null && this.#queuedCount >= MAX_WAITING_EVENTS) {
      this.#complete();
      return;
    }
    this.#queuedCount++;
    const { queue, render, isAllowed } = this.#options;
    let rendering: ReturnType<typeof render> | undefined;
    queue.push(() => {
      // The client's retry is rejected with the reason, unless it has valid credentials by then.
      if (rendering === undefined && !this.#isDone && !isAllowed()) this.end();
      rendering ??= this.#isDone ? [] : render(event);
      const step =
        "next" in rendering ? rendering.next() : { done: true as const, value: rendering };
      if (step.done === true) this.#writeNow(step.value);
      return step.done !== true;
    });
    queue.post();
  }

  /** Writes an event without yielding, so that the response cannot end in the middle of it. */
  #writeNow(texts: readonly string[]): void {
    this.#queuedCount--;
    if (this.#isDone) return;
    let hasCapacity = true;
    for (const text of texts) hasCapacity = this.#exchange.write(text);
    if (!this.isStream) this.#complete();
    else if (!hasCapacity && ++this.#waitingCount > MAX_WAITING_EVENTS) this.#complete();
  }

  #complete(): void {
    if (this.#stop()) this.#exchange.end();
  }

  /**
   * Closes the connection, so that the client retries. Clients would take a
   * complete response without an event for a change, or fail to parse it.
   *
   * A proxy is often its client's only endpoint. etcd's Go client then exits after a connection
   * error, but retries after an empty response, which is also what etcd's proxy sends. By default,
   * nginx adds no `X-Forwarded-For`, but uses HTTP/1.0. An HTTP/1.0 client that is not reading is
   * disconnected, because it would delay a shutdown.
   */
  end(): void {
    const exchange = this.#exchange;
    const isDrainedHttp10 = exchange.isHttp10 && exchange.bufferedBytes === 0;
    if (exchange.header("x-forwarded-for") !== undefined || isDrainedHttp10) this.#complete();
    else if (this.#stop()) exchange.destroy();
  }

  /** Returns false if the watch has already stopped. */
  #stop(): boolean {
    if (this.#isDone) return false;
    this.#isDone = true;
    this.#cancel?.();
    this.#options.ended();
    return true;
  }
}
