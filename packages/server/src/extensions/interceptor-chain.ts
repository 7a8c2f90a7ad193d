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

  /** Returns null if no interceptor observes or rejects the request. */
  run(facts: Omit<InterceptedRequest, "reject">): Interception | null {
    const interception = new Interception();
    const reject = (status: number, message: string): void => {
      interception.rejection = { status, message };
    };
    const request = { ...facts, reject };
    for (const { interceptor, onError } of this.#entries) {
      try {
        const observer = interceptor(request);
        if (observer !== undefined) interception.observers.push({ observer, onError });
      } catch (error) {
        onError(error);
      }
      if (interception.rejection !== null) return interception;
    }
    return interception.observers.length === 0 ? null : interception;
  }
}

/** The result of the interceptors for one request. Forwards events to their observers. */
export class Interception {
  readonly observers: { readonly observer: RequestObserver; readonly onError: OnError }[] = [];
  rejection: RequestOutcome | null = null;
  #isFinished = false;

  received(message: Uint8Array): void {
    this.#notify((observer) => observer.received?.(message));
  }

  /** @param message - called only if an observer wants the message, because it may have to copy. */
  sent(message: () => Uint8Array): void {
    this.#notify((observer) => observer.sent?.(message()));
  }

  proposalSettled(proposal: SettledProposal): void {
    this.#notify((observer) => observer.proposalSettled?.(proposal));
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
