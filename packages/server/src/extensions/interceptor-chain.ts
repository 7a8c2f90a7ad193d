/** Runs the interceptors for a request, and keeps their exceptions away from the server. */

import type {
  InterceptedRequest,
  Interceptor,
  RequestObserver,
  RequestOutcome,
  SettledProposal,
} from "./interceptor.ts";

type OnError = (error: unknown) => void;

export class InterceptorChain {
  readonly #entries: { readonly interceptor: Interceptor; readonly onError: OnError }[] = [];

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** @param onError - receives what the interceptor or its observers throw. The request proceeds. */
  add(interceptor: Interceptor, onError: OnError): void {
    this.#entries.push({ interceptor, onError });
  }

  /**
   * Returns false if no interceptor observes or rejects the request.
   * @param request - its `reject` must be that of `interception`.
   */
  run(request: InterceptedRequest, interception: Interception): boolean {
    for (const { interceptor, onError } of this.#entries) {
      try {
        const observer = interceptor(request);
        if (observer !== undefined) interception.observers.push({ observer, onError });
      } catch (error) {
        onError(error);
      }
      if (interception.rejection !== null) return true;
    }
    return interception.observers.length > 0;
  }
}

/** The result of the interceptors for one request. Forwards events to their observers. */
export class Interception {
  readonly observers: { readonly observer: RequestObserver; readonly onError: OnError }[] = [];
  rejection: RequestOutcome | null = null;
  #isFinished = false;

  readonly reject = (status: number, message: string): void => {
    this.rejection = { status, message };
  };

  received(message: Uint8Array): void {
    this.#notify((observer) => observer.received?.(message));
  }

  sent(head: Uint8Array, body: Uint8Array): void {
    this.#notify((observer) => observer.sent?.(head, body));
  }

  proposalSettled(proposal: SettledProposal): void {
    this.#notify((observer) => observer.proposalSettled?.(proposal));
  }

  responseStarted(httpStatus: number): void {
    this.#notify((observer) => observer.responseStarted?.(httpStatus));
  }

  /** Only the first call has an effect. */
  finished(outcome: RequestOutcome): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#notify((observer) => observer.finished?.(outcome));
  }

  #notify(event: (observer: RequestObserver) => void): void {
    for (const { observer, onError } of this.observers) {
      try {
        event(observer);
      } catch (error) {
        onError(error);
      }
    }
  }
}
