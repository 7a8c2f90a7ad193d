/**
 * Serves one LeaseKeepAlive stream, sending one response per request, in order. A renewal is
 * synchronous on a sole voter. In a larger cluster it needs a round trip to a quorum, so many
 * renewals are in flight concurrently and further requests are queued. Pausing reads does not
 * prevent them from arriving, because it only stops flow-control window updates. docs/spec/api.md
 * 5.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import type { StreamCall } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failStream } from "../calls/unary.ts";

/**
 * Maximum number of queued requests. The client's flow-control window allows only a few hundred.
 */
const MAX_QUEUED = 20_000;
/** Maximum number of renewals in flight on one stream. */
const MAX_STREAM_RENEWALS = 65_536;
/** With this many renewals in flight on all streams, each is limited to MIN_STREAM_RENEWALS. */
const MAX_MEMBER_RENEWALS = 4 * MAX_STREAM_RENEWALS;
const MIN_STREAM_RENEWALS = 128;
/** Maximum number of renewals in flight on one stream if each occupies a peer connection. */
const MAX_UNBATCHED_RENEWALS = 4;

interface Renewal {
  readonly ID: bigint;
  readonly header: Uint8Array;
  /** Null while the renewal is in flight. */
  result: { readonly TTL: number } | { readonly error: unknown } | null;
  next: Renewal | null;
}

export class LeaseKeepAlives {
  readonly #member: GrpcMember;
  readonly #call: StreamCall;
  readonly #queued: Uint8Array[] = [];
  /** A linked list of the renewals whose responses have not been sent, in request order. */
  #first: Renewal | null = null;
  #last: Renewal | null = null;
  #count = 0;
  readonly #total: { count: number };
  readonly #isWanted = (): boolean => this.#call.isOpen;
  /** Whether this member is applying the entry that the caller's token depends on. */
  #isAwaitingToken = false;
  /** The shortest TTL in a response, or null before the first renewal has succeeded. */
  #minTtlSeconds: number | null = null;
  #isOutputFull = false;
  #isHalfClosed = false;

  /** @param total - counts the renewals in flight on all of the member's streams. */
  constructor(member: GrpcMember, call: StreamCall, total: { count: number }) {
    this.#total = total;
    this.#member = member;
    this.#call = call;
    call.onMessage((bytes) => {
      // On a busy member, a few renewals per event-loop iteration cannot keep many leases alive.
      call.markMessageCheap?.();
      if (this.#queued.length === 0 && this.#hasCapacity) this.#start(bytes);
      else if (this.#queued.length < MAX_QUEUED) this.#queued.push(bytes.slice());
      else this.#fail(new RequestError("TooManyRequests"));
      if (this.#queued.length > 0 || this.#isOutputFull) call.pauseReading();
    });
    call.onDrain(() => {
      this.#isOutputFull = false;
      this.#advance();
    });
    call.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#advance();
    });
  }

  get #hasCapacity(): boolean {
    if (this.#isAwaitingToken) return false;
    if (!this.#member.replica.leases.isBatching) return this.#count < MAX_UNBATCHED_RENEWALS;
    const isMemberFull = this.#total.count >= MAX_MEMBER_RENEWALS;
    return this.#count < (isMemberFull ? MIN_STREAM_RENEWALS : MAX_STREAM_RENEWALS);
  }

  #push(renewal: Renewal): void {
    if (this.#last === null) this.#first = renewal;
    else this.#last.next = renewal;
    this.#last = renewal;
    if (++this.#count === 1) this.#trackWait();
    this.#total.count++;
  }

  #shift(): Renewal {
    const renewal = this.#first!;
    this.#first = renewal.next;
    if (this.#first === null) this.#last = null;
    this.#count--;
    this.#total.count--;
    return renewal;
  }

  /** Restarts the wait for the leader. A cut-off member redirects the stream only during this wait. */
  #trackWait(): void {
    const { redirects } = this.#member;
    if (this.#count === 0) {
      redirects.untrack(this.#call);
      return;
    }
    const ttlMs = this.#call.metadata("token") ? 1000 * (this.#minTtlSeconds ?? 0) : 0;
    redirects.track(this.#call, { kind: "renewal", ttlMs });
  }

  #start(bytes: Uint8Array): void {
    if (!this.#member.callers.isTokenPending(this.#call)) {
      this.#renew(bytes);
      return;
    }
    const kept = bytes.slice();
    this.#isAwaitingToken = true;
    const { redirects } = this.#member;
    // The stream is served as soon as one of its retries finds the token applied.
    if (redirects.takes(this.#call, "early renewal")) return;
    redirects.track(this.#call, { kind: "early renewal" });
    this.#member.afterReadIndex((error) => {
      redirects.untrack(this.#call);
      if (!this.#call.isOpen) return;
      this.#isAwaitingToken = false;
      if (error === null) this.#renew(kept);
      else this.#fail(error);
      this.#advance();
    });
  }

  #renew(bytes: Uint8Array): void {
    const { store, callers, headers, replica } = this.#member;
    const { leases } = replica;
    try {
      const { ID } = etcdserverpb.decodeLeaseKeepAliveRequest(bytes);
      const caller = callers.known(this.#call);
      if (caller !== null) store.auth.checkLeaseKeys(caller, ID, "write");
      // The revision is sampled before the renewal.
      const header = headers.field(store.revision, store.appliedTerm);
      const TTL = this.#count === 0 ? leases.renewNow(ID) : null;
      if (TTL !== null) {
        this.#respond(ID, TTL, header);
        return;
      }
      const renewal: Renewal = { ID, header, result: null, next: null };
      this.#push(renewal);
      const settle = (result: Renewal["result"]): void => {
        renewal.result = result;
        this.#advance();
      };
      leases
        .renew(ID, this.#isWanted)
        .then(
          (TTL) => settle({ TTL }),
          (error: unknown) => settle(isLeaseNotFound(error) ? { TTL: 0 } : { error }),
        )
        .catch((error: unknown) => this.#fail(error));
    } catch (error) {
      this.#failAfterResponses(error);
    }
  }

  /** Sends the responses that are ready and starts queued requests. */
  #advance(): void {
    const call = this.#call;
    const count = this.#count;
    while (this.#first?.result != null) {
      const { ID, header, result } = this.#shift();
      if ("error" in result!) this.#fail(result.error);
      else this.#respond(ID, result!.TTL, header);
    }
    if (this.#count < count) this.#trackWait();
    while (call.isOpen && this.#queued.length > 0 && this.#hasCapacity) {
      this.#start(this.#queued.shift()!);
    }
    if (!call.isOpen || this.#queued.length > 0) return;
    if (!this.#isHalfClosed) {
      if (this.#isOutputFull) call.pauseReading();
      else call.resumeReading();
    } else if (this.#count === 0 && !this.#isAwaitingToken) call.end();
  }

  #respond(ID: bigint, TTL: number, header: Uint8Array): void {
    if (TTL > 0) this.#minTtlSeconds = Math.min(TTL, this.#minTtlSeconds ?? TTL);
    const body = etcdserverpb.encodeLeaseKeepAliveResponse({ ID, TTL });
    if (!this.#call.sendJoined(header, body)) this.#isOutputFull = true;
  }

  /** Fails the stream once the earlier requests have their responses. */
  #failAfterResponses(error: unknown): void {
    if (this.#count === 0) this.#fail(error);
    else this.#push({ ID: 0n, header: EMPTY_BYTES, result: { error }, next: null });
  }

  #fail(error: unknown): void {
    this.#queued.length = 0;
    while (this.#first !== null) this.#shift();
    failStream(this.#member, this.#call, error);
  }
}

export function isLeaseNotFound(error: unknown): boolean {
  return error instanceof RequestError && error.code === "LeaseNotFound";
}
