/**
 * Serves one LeaseKeepAlive stream, sending one response per request, in order. A renewal is
 * synchronous on the leader. It is asynchronous on other members, or if the lease is unknown or
 * expiring. Requests that arrive during an asynchronous renewal are queued. Pausing reads does not
 * prevent them from arriving, because it only stops flow-control window updates. docs/spec/api.md
 * 5.
 */

import type { StreamCall } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import type { ServedMember } from "./served-member.ts";
import { failStream } from "./unary.ts";

/**
 * Maximum number of queued requests. The client's flow-control window allows only a few hundred.
 */
const MAX_WAITING = 20_000;

export class LeaseKeepAlives {
  readonly #member: ServedMember;
  readonly #call: StreamCall;
  readonly #nowMs: () => number;
  readonly #waiting: Uint8Array[] = [];
  /** Whether an asynchronous renewal is in flight. */
  #isBusy = false;
  #isHalfClosed = false;

  constructor(member: ServedMember, call: StreamCall, nowMs: () => number) {
    this.#member = member;
    this.#call = call;
    this.#nowMs = nowMs;
    call.onMessage((bytes) => {
      if (!this.#isBusy) this.#take(bytes);
      else if (this.#waiting.length < MAX_WAITING) this.#waiting.push(bytes.slice());
      else this.#fail(new RequestError("TooManyRequests"));
    });
    call.onDrain(() => {
      if (!this.#isBusy) call.resumeReading();
    });
    call.onHalfClose(() => {
      this.#isHalfClosed = true;
      if (!this.#isBusy) call.end();
    });
  }

  #take(bytes: Uint8Array): void {
    const member = this.#member;
    if (!member.callers.isTokenPending(this.#call) && member.isTicking) {
      this.#renew(bytes);
      return;
    }
    // Wait for a read index, for two reasons. The caller can be identified only after this member
    // has applied the entry that the caller's token depends on. Also, after a process pause, the
    // member must confirm that it is still the leader.
    const kept = bytes.slice();
    this.#begin();
    member.afterReadIndex((error) => {
      if (!this.#call.isOpen) return;
      if (error !== null) {
        this.#fail(error);
        return;
      }
      this.#isBusy = false;
      this.#renew(kept);
      if (!this.#isBusy) this.#resume();
    });
  }

  #renew(bytes: Uint8Array): void {
    const { store, callers, headers, appliedTerm, leases } = this.#member;
    try {
      const { ID } = etcdserverpb.decodeLeaseKeepAliveRequest(bytes);
      const caller = callers.known(this.#call);
      if (caller !== null) store.auth.checkLeaseKeys(caller, ID, "write");
      // The revision is sampled before the renewal.
      const header = headers.field(store.revision, appliedTerm);
      // If the log holds a checkpoint with a shorter TTL, the checkpoint must be cleared first.
      // Otherwise the next leader would restore the shorter TTL.
      const outcome = store.lessor.hasCheckpoint(ID)
        ? "checkpointed"
        : store.lessor.renew(ID, this.#nowMs());
      if (typeof outcome === "number") {
        this.#respond(ID, outcome, header);
        return;
      }
      this.#begin();
      leases
        .renew(ID, () => this.#call.isOpen)
        .catch((error: unknown) => {
          if (isLeaseNotFound(error)) return 0;
          throw error;
        })
        .then((ttl) => this.#respondLater(ID, ttl, header))
        .catch((error: unknown) => this.#fail(error));
    } catch (error) {
      this.#fail(error);
    }
  }

  #begin(): void {
    this.#isBusy = true;
    this.#call.pauseReading();
  }

  #respond(ID: bigint, TTL: number, header: Uint8Array): void {
    const body = etcdserverpb.encodeLeaseKeepAliveResponse({ ID, TTL });
    if (!this.#call.sendJoined(header, body)) this.#call.pauseReading();
  }

  #respondLater(ID: bigint, TTL: number, header: Uint8Array): void {
    this.#isBusy = false;
    this.#respond(ID, TTL, header);
    this.#resume();
  }

  #resume(): void {
    while (!this.#isBusy && this.#waiting.length > 0 && this.#call.isOpen) {
      this.#take(this.#waiting.shift()!);
    }
    if (this.#isBusy || !this.#call.isOpen) return;
    if (this.#isHalfClosed) this.#call.end();
    else this.#call.resumeReading();
  }

  #fail(error: unknown): void {
    this.#waiting.length = 0;
    failStream(this.#member, this.#call, error);
  }
}

export function isLeaseNotFound(error: unknown): boolean {
  return error instanceof RequestError && error.code === "LeaseNotFound";
}
