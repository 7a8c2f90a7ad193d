/**
 * Follows one request: counts it for its caller, paces it, and checks its writes against the quotas.
 * All of this happens before the request is proposed, so apply is the same on every member.
 */

import { bytesToLatin1, latin1ToBytes } from "@kvorum/base";
import { ESSENTIAL_METADATA, QUOTA_EXCEEDED } from "@kvorum/feature-kit";
import { errorTable, etcdserverpb, GrpcStatus } from "@kvorum/proto";
import type {
  InterceptedRequest,
  KeyOperation,
  RequestObserver,
  RequestOutcome,
} from "@kvorum/server/extension";
import { NO_VALUE, type TxnPreview } from "@kvorum/store";
import { MAX_DECODED_BYTES, MAX_FIRST_WAIT_MS, SMALL_BYTES } from "../bounds.ts";
import type { Caller } from "../callers/caller.ts";
import type { RateLimiter } from "../callers/rate-limiter.ts";
import type { Excess } from "../policy/policy.ts";
import type { QuotaExcess, Reservation } from "../quotas/quotas.ts";
import {
  demandOfCall,
  hasDemand,
  isPlainPut,
  LEASE_GRANT,
  OBSERVE,
  PUT,
  type StoreView,
  txnOf,
  WATCH,
} from "./call-demand.ts";
import { Charges } from "./charges.ts";
import { type Cost, type Demand, READ, RELEASE, WRITE } from "./demand.ts";
import type { Enforcement } from "./enforcement.ts";
import { demandOfV2 } from "./v2-demand.ts";
import { WatchAccount } from "./watch-account.ts";

/** The usual size of a response that has only a header. */
const PUT_RESPONSE_BYTES = 28;

export type Sender = Omit<InterceptedRequest, "target">;

export class LimitedRequest implements RequestObserver, StoreView {
  isDone = false;
  readonly #state: Enforcement;
  readonly #request: Sender;
  #knownCaller: Caller | null = null;
  /** Set while the request is deferred. */
  #resume: (() => void) | null = null;
  /** Set until the actual cost is known. */
  #charges: Charges | null = null;
  #reservation: Reservation | null = null;
  #watches: WatchAccount | null = null;
  /** Evaluates a waiting request again, because this member may have been behind. */
  #demandNow: (() => Demand | null) | null = null;
  #sizeBytes = 0;
  #sentBytes = 0;

  constructor(state: Enforcement, request: Sender) {
    this.#state = state;
    this.#request = request;
  }

  get #caller(): Caller {
    if (this.#knownCaller?.isEvicted === false) return this.#knownCaller;
    const request = this.#request;
    this.#knownCaller = this.#state.callers.callerOf(request.principal(), request.peer.address);
    return this.#knownCaller;
  }

  get #watchAccount(): WatchAccount {
    this.#watches ??= new WatchAccount(this.#state, this.#request);
    return this.#watches;
  }

  /** Only local calls can be essential, because clients choose their own metadata. */
  get #isEssential(): boolean {
    const { api } = this.#request;
    if (api === "grpc" || api === "gateway" || api === "v2") return false;
    return this.#request.header(ESSENTIAL_METADATA) !== undefined;
  }

  // The caller's view of the store -------------------------------------------------------------

  get measuresBytes(): boolean {
    return this.#caller.limiters.bytes !== null;
  }

  preview(txn: etcdserverpb.TxnRequest): TxnPreview | null {
    const { replica } = this.#state.host;
    return this.#permits(txn) ? replica.preview(txn, this.measuresBytes) : null;
  }

  growsQuota({ key, value }: etcdserverpb.PutRequest): boolean {
    const { counters } = this.#state.quotas;
    if (counters.isEmpty || !counters.covers(bytesToLatin1(key))) return false;
    return value.length > this.#state.host.replica.keys.valueBytes(key);
  }

  hasLease(id: bigint): boolean {
    return this.#state.host.replica.leases.exists(id);
  }

  /** Neither a delay nor a quota error may reveal anything about keys that the caller cannot use. */
  #permits(txn: etcdserverpb.TxnRequest): boolean {
    const { replica } = this.#state.host;
    if (!replica.isAuthEnabled) return true;
    const principal = this.#request.principal();
    return principal?.isPreauthorized === true || replica.permits(principal?.user ?? "", txn);
  }

  // Admission ----------------------------------------------------------------------------------

  received(message: Uint8Array): void {
    const request = this.#request;
    if (request.api === "v2") {
      this.#sizeBytes += message.length;
      return;
    }
    this.#sizeBytes = message.length;
    const { host, hasRules } = this.#state;
    const mayBeUnknown = hasRules && this.#knownCaller === null && host.replica.isAuthEnabled;
    if (mayBeUnknown && request.principal() === null && hasDemand(request.method)) {
      this.#admitAfterToken(new Uint8Array(message));
    } else this.#admitMessage(message);
  }

  /** The token was issued by an entry that this member has not applied yet. */
  #admitAfterToken(message: Uint8Array): void {
    const { host } = this.#state;
    this.#defer();
    host.replica
      .readIndex()
      .then(() => this.#admitMessage(message))
      .catch((error: unknown) => {
        host.reportFailure("limit check", error);
        this.#proceed();
      });
  }

  #admitMessage(message: Uint8Array): void {
    const { method } = this.#request;
    if (method === PUT && isPlainPut(message, this) && this.#admitPlainPut()) return;
    const demand = demandOfCall(method, message, this);
    this.admit(demand);
    if (this.#resume !== null && demand?.writes === 1 && message.length <= SMALL_BYTES) {
      this.#demandNow = demandOfCall.bind(null, method, new Uint8Array(message), this);
    }
  }

  /** The cost of a plain put is known, so its outcome matters only if it may fail without a leader. */
  #admitPlainPut(): boolean {
    const caller = this.#caller;
    if (this.#resume !== null || this.#isEssential) return false;
    if (!this.#state.host.replica.expectsLeader) return false;
    if (caller.limiters.writes?.tryAdmit(1) === false) return false;
    caller.requests.value++;
    caller.writes.value++;
    caller.receivedBytes.value += this.#sizeBytes;
    caller.sentBytes.value += PUT_RESPONSE_BYTES;
    this.isDone = true;
    return true;
  }

  v2Operation(operation: KeyOperation): void {
    const demandNow = () => demandOfV2(operation, this.#state.host.replica);
    this.#demandNow = demandNow;
    this.admit(demandNow());
  }

  /** Counts a request, and delays or rejects it if it exceeds a limit. */
  admit(demand: Demand | null): void {
    const caller = this.#caller;
    caller.requests.value++;
    caller.receivedBytes.value += this.#sizeBytes;
    if (demand === null) this.#proceed();
    else if (this.#isEssential) this.#checkAmounts(demand);
    else {
      const { watchFrom } = demand;
      const watchCost = watchFrom === null ? 0 : this.#watchAccount.price(watchFrom);
      caller.reads.value += watchCost;
      this.#charges = new Charges(this.#request, caller.limiters, demand, watchCost);
      this.#checkRates(this.#charges);
    }
  }

  #checkRates(charges: Charges): void {
    for (let limiter = charges.advance(); limiter !== null; limiter = charges.advance()) {
      if (this.#state.isEnforcing) {
        this.#wait(limiter, charges);
        return;
      }
      this.#state.record(this.#caller, limiter.excess, "allowed");
      charges.markWaived();
    }
    this.#checkAmounts(charges.demand);
  }

  #wait(limiter: RateLimiter, charges: Charges): void {
    const request = this.#request;
    // Unlike a timeout, a rejection guarantees that the request has had no effect.
    const maxWaitMs = Math.min(MAX_FIRST_WAIT_MS, (request.deadlineMs ?? Infinity) / 2);
    this.#defer();
    const isQueued = limiter.enqueue({
      request,
      cost: charges.cost,
      sizeBytes: this.#sizeBytes,
      // A client whose watch fails starts over with a full read.
      maxWaitMs: charges.demand.watchFrom === null ? maxWaitMs : Infinity,
      settle: (isAdmitted) => {
        if (isAdmitted) {
          charges.markPaid();
          this.#checkRates(charges);
        } else if (request.isOpen && this.#demandNow?.()?.isRelease) {
          this.#checkAmounts(charges.demand);
        } else {
          this.#rejectRate(limiter.excess);
          this.#proceed();
        }
      },
    });
    if (isQueued) {
      this.#state.record(this.#caller, limiter.excess, "delayed");
      return;
    }
    this.#rejectRate(limiter.excess);
    if (!limiter.delayRejection(() => this.#proceed())) this.#proceed();
  }

  #rejectRate(excess: Excess): void {
    this.#settle(RELEASE, 0);
    // Rejecting the message would close the stream, with all of its watchers.
    if (this.#request.method === WATCH) this.#watchAccount.excess = excess;
    else if (this.#request.isOpen) this.#rejectCaller(excess);
    else
      this.#request.reject(
        GrpcStatus.Canceled,
        errorTable.ContextCanceled.text,
        undefined,
        "ContextCanceled",
      );
  }

  #rejectCaller(excess: Excess): void {
    this.#state.record(this.#caller, excess, "rejected");
    // Clients recognize this error by its exact text.
    const { text } = errorTable.TooManyRequests;
    this.#request.reject(GrpcStatus.ResourceExhausted, text, excess.text, "TooManyRequests");
  }

  /** Checks the limits that are not rates. */
  #checkAmounts({ watchFrom, puts }: Demand): void {
    if (watchFrom !== null && this.#request.api === "v2") this.watcherStarting();
    if (puts.length > 0 && !this.#state.quotas.counters.isEmpty) this.#checkQuotas(puts);
    this.#proceed();
  }

  #checkQuotas(puts: Demand["puts"]): void {
    const { host, quotas, isEnforcing } = this.#state;
    const growth = quotas.growthOf(puts, (key) =>
      this.#request.api === "v2"
        ? (host.replica.v2Node(key)?.value.length ?? NO_VALUE)
        : host.replica.keys.valueBytes(latin1ToBytes(key)),
    );
    if (growth.size === 0) return;
    const isExempt = this.#sizeBytes <= SMALL_BYTES && this.#isEssential;
    const excess = isExempt ? null : quotas.excessOf(growth, host.failure);
    if (excess !== null && isEnforcing) {
      this.#rejectQuota(excess);
      return;
    }
    if (excess !== null) this.#state.record(this.#caller, excess, "allowed");
    if (host.failure !== null) return;
    quotas.reserve(growth, host.clock.monotonicMs());
    this.#reservation = growth;
  }

  /** A caller without write permission gets the handler's error instead. */
  #rejectQuota(excess: QuotaExcess): void {
    const put = txnOf({ success: [{ requestPut: { key: latin1ToBytes(excess.key) } }] });
    if (this.#request.api !== "v2" && !this.#permits(put)) return;
    this.#state.record(this.#caller, excess, "rejected");
    this.#request.reject(GrpcStatus.ResourceExhausted, `${QUOTA_EXCEEDED}: ${excess.text}`);
  }

  #defer(): void {
    this.#resume ??= this.#request.defer();
  }

  #proceed(): void {
    const resume = this.#resume;
    this.#resume = null;
    resume?.();
  }

  // Watchers -----------------------------------------------------------------------------------

  watcherStarting(): void {
    const excess = this.#watchAccount.add(this.#caller);
    if (excess !== null) this.#rejectCaller(excess);
  }

  watchersEnded(count: number): void {
    if (count > 0) this.#watchAccount.remove(this.#caller, count);
  }

  admitsHistory(sizeBytes: number): boolean {
    return this.#watchAccount.admitHistory(this.#caller, sizeBytes);
  }

  // The outcome --------------------------------------------------------------------------------

  sent(head: Uint8Array, body: Uint8Array): void {
    const caller = this.#caller;
    const { method } = this.#request;
    const sizeBytes = head.length + body.length;
    const fields = body.length > 0 ? body : head;
    this.#sentBytes += sizeBytes;
    caller.sentBytes.value += sizeBytes;
    const demand = this.#charges?.demand;
    if (demand?.costOf) {
      this.#settle(demand.costOf(sizeBytes > MAX_DECODED_BYTES ? null : fields), sizeBytes);
    } else if (method === LEASE_GRANT) {
      this.#state.leases.add(etcdserverpb.decodeLeaseGrantResponse(fields).ID, caller);
    } else if (method === OBSERVE && demand !== undefined) {
      // Later messages are live events.
      this.#settle(demand, sizeBytes);
    }
  }

  proposalSettled(): void {
    if (this.#reservation !== null) this.#state.quotas.release(this.#reservation);
  }

  finished({ status, responseBytes = 0, httpStatus = 0 }: RequestOutcome): void {
    if (this.#reservation !== null) {
      this.#state.quotas.release(this.#reservation, httpStatus >= 200 && httpStatus < 300);
    }
    if (this.#request.api === "v2") {
      // The request was not for a key, or was not authorized.
      if (this.#knownCaller === null) this.admit(null);
      this.watchersEnded(this.#watches?.count ?? 0);
    }
    if (this.#knownCaller !== null) this.#caller.sentBytes.value += responseBytes - this.#sentBytes;
    if (this.#charges === null) return;
    const hasRun = this.#resume === null && httpStatus < 500;
    this.#settle(hasRun ? costOf(this.#charges.demand, status) : RELEASE, responseBytes);
  }

  #settle(cost: Cost, responseBytes: number): void {
    const charges = this.#charges;
    if (charges === null) return;
    this.#charges = null;
    const { bytes, watchFrom } = charges.demand;
    const hasData = bytes !== null || (watchFrom === null && responseBytes > SMALL_BYTES);
    charges.settle(cost, hasData ? responseBytes : 0);
    const caller = this.#caller;
    caller.writes.value += cost.writes;
    caller.reads.value += cost.reads;
  }
}

/** An attempt without a leader is free, and a request that is refused outright counts once. */
function costOf(demand: Demand, status: number): Cost {
  if (status === GrpcStatus.OK) return demand.costOf?.(null) ?? demand;
  if (status === GrpcStatus.Unavailable || demand.watchFrom !== null) return RELEASE;
  if (status !== GrpcStatus.InvalidArgument) return demand;
  return demand.writes > 0 ? WRITE : READ;
}
