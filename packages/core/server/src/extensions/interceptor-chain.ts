/**
 * Runs the interceptors for a request, and catches their exceptions so that they do not affect the
 * server.
 */

import type { ErrorCode } from "@kvorum/proto";
import type { KeyOperation } from "../v2/key-admission.ts";
import type {
  InterceptedRequest,
  Interceptor,
  RequestObserver,
  RequestOutcome,
  SettledProposal,
} from "./interceptor.ts";

type OnError = (error: unknown) => void;

export class InterceptorChain {
  readonly #entries: {
    readonly interceptor: Interceptor;
    readonly onError: OnError;
    readonly isActive: (() => boolean) | undefined;
  }[] = [];

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** Whether no interceptor needs to see a request now. */
  get isIdle(): boolean {
    for (const { isActive } of this.#entries) if (isActive?.() ?? true) return false;
    return true;
  }

  /**
   * @param onError - receives any exception from the interceptor or its observers. The request
   *   still proceeds.
   */
  add(interceptor: Interceptor, onError: OnError, isActive?: () => boolean): void {
    this.#entries.push({ interceptor, onError, isActive });
  }

  /**
   * Runs the interceptors. Returns false if no interceptor observes or rejects the request.
   * @param request - `request.reject` must call `interception.reject`.
   */
  run(request: InterceptedRequest, interception: Interception): boolean {
    for (const { interceptor, onError } of this.#entries) {
      try {
        const observer = interceptor(request);
        if (observer !== undefined) interception.add(observer, onError);
      } catch (error) {
        onError(error);
      }
      if (interception.rejection !== null) return true;
    }
    return interception.isObserved;
  }
}

/**
 * A node in a linked list of observers. Most requests have one observer, so a list is cheaper than
 * an array.
 */
interface Link {
  readonly observer: RequestObserver;
  readonly onError: OnError;
  readonly next: Link | null;
}

type Event<A, B> = (observer: RequestObserver, a: A, b: B) => void;

// These functions are constants, so that reporting an event does not allocate a closure.
const received: Event<Uint8Array, null> = (observer, message) => observer.received?.(message);
const sent: Event<Uint8Array, Uint8Array> = (observer, head, body) => observer.sent?.(head, body);
const settled: Event<SettledProposal, null> = (observer, one) => observer.proposalSettled?.(one);
const started: Event<number, null> = (observer, status) => observer.responseStarted?.(status);
const operation: Event<KeyOperation, null> = (observer, one) => observer.v2Operation?.(one);
const watcherStarting: Event<null, null> = (observer) => observer.watcherStarting?.();
const watchersEnded: Event<number, null> = (observer, count) => observer.watchersEnded?.(count);
const history: Event<number, { isAdmitted: boolean }> = (observer, sizeBytes, result) => {
  result.isAdmitted &&= observer.admitsHistory?.(sizeBytes) ?? true;
};
const hold: Event<{ held: Promise<unknown> | null }, null> = (observer, result) => {
  const own = observer.responseHold?.() ?? null;
  if (own !== null) result.held = result.held === null ? own : Promise.all([result.held, own]);
};
const finished: Event<RequestOutcome, null> = (observer, outcome) => observer.finished?.(outcome);

/**
 * The result of running the interceptors on one request. Forwards the request's events to the
 * observers, in reverse interceptor order.
 */
export class Interception {
  rejection: RequestOutcome | null = null;
  isFinished = false;
  isDeferred = false;
  /** Continues a deferred request. */
  onResume: (() => void) | null = null;
  #observers: Link | null = null;

  get isObserved(): boolean {
    let link = this.#observers;
    while (link?.observer.isDone === true) link = link.next;
    return link !== null;
  }

  add(observer: RequestObserver, onError: OnError): void {
    this.#observers = { observer, onError, next: this.#observers };
  }

  reject(status: number, message: string, detail?: string, code?: ErrorCode): void {
    this.rejection = { status, message, detail, code };
  }

  defer(): () => void {
    this.isDeferred = true;
    return () => {
      const { onResume } = this;
      this.isDeferred = false;
      this.onResume = null;
      onResume?.();
    };
  }

  v2Operation(one: KeyOperation): void {
    this.#notify(operation, one, null);
  }

  /** Returns the rejection of the watcher, if any. It does not apply to the rest of the stream. */
  watcherStarting(): RequestOutcome | null {
    this.#notify(watcherStarting, null, null);
    const { rejection } = this;
    this.rejection = null;
    return rejection;
  }

  watchersEnded(count: number): void {
    this.#notify(watchersEnded, count, null);
  }

  admitsHistory(sizeBytes: number): boolean {
    const result = { isAdmitted: true };
    this.#notify(history, sizeBytes, result);
    return result.isAdmitted;
  }

  received(message: Uint8Array): void {
    this.#notify(received, message, null);
  }

  sent(head: Uint8Array, body: Uint8Array): void {
    this.#notify(sent, head, body);
  }

  proposalSettled(proposal: SettledProposal): void {
    this.#notify(settled, proposal, null);
  }

  responseStarted(httpStatus: number): void {
    this.#notify(started, httpStatus, null);
  }

  /** Reports the request's outcome to the observers. Only the first call has an effect. */
  finished(outcome: RequestOutcome): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.#notify(finished, outcome, null);
  }

  /** Returns the promise for which the response must wait, if any. */
  responseHold(): Promise<unknown> | null {
    const result = { held: null };
    this.#notify(hold, result, null);
    return result.held;
  }

  #notify<A, B>(event: Event<A, B>, a: A, b: B): void {
    for (let link = this.#observers; link !== null; link = link.next) {
      if (link.observer.isDone === true) continue;
      try {
        event(link.observer, a, b);
      } catch (error) {
        link.onError(error);
      }
    }
  }
}

/** Returns a rejection's message and detail as one string, for errors that clients do not compare. */
export const rejectionText = ({ message, detail }: RequestOutcome): string =>
  detail === undefined ? message : `${message}: ${detail}`;
