/** Records which connections keep returning to a member that is behind, for lack of another endpoint. */

import type { CallContext } from "@kvorum/http2";

const LOGIN_PATH = "/etcdserverpb.Auth/Authenticate";
/** Round-robin returns a few calls by chance, but not this many, and not this share of all calls. */
const MIN_RETURNED_CALLS = 2;
const MIN_RETURNED_SHARE = 0.25;

class ClientRecord {
  hasReturned = false;
  /** Whether a login has returned. Go's client logs in before it opens a stream. */
  hasLoggedIn = false;
  /** Only calls with a deadline are counted, because others cannot be distinguished from retries. */
  #redirectedCount = 0;
  #returnedCount = 0;

  get hasNoOtherEndpoint(): boolean {
    return (
      this.#returnedCount >=
      Math.max(MIN_RETURNED_CALLS, MIN_RETURNED_SHARE * this.#redirectedCount)
    );
  }

  /** Call for the first attempt of a call. */
  redirected(call: CallContext): void {
    if (call.deadlineMs !== null) this.#redirectedCount++;
  }

  /** Call when a call is served because it keeps returning. */
  returned(call: CallContext): void {
    this.hasReturned = true;
    this.hasLoggedIn ||= call.path === LOGIN_PATH;
    if (call.deadlineMs !== null) this.#returnedCount++;
  }
}

export class ReturningClients {
  readonly #records = new WeakMap<object, ClientRecord>();

  of(call: { readonly peer?: object }): ClientRecord {
    const connection = call.peer ?? call;
    const record = this.#records.get(connection) ?? new ClientRecord();
    this.#records.set(connection, record);
    return record;
  }
}
