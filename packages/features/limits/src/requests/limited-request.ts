/**
 * Follows one request: counts it for its caller, paces it, and checks its writes against the quotas.
 * All of this happens before the request is proposed, so apply is the same on every member.
 */

import { latin1ToBytes } from "@kvorum/base";
import { contains, ESSENTIAL_METADATA, ofRequest, QUOTA_EXCEEDED } from "@kvorum/feature-kit";
import { errorTable, etcdserverpb, GrpcStatus } from "@kvorum/proto";
import type {
  InterceptedRequest,
  KeyOperation,
  RequestObserver,
  RequestOutcome,
} from "@kvorum/server-core/extension";
import { type ByteText, NO_VALUE } from "@kvorum/store";
import type { Caller } from "../callers/caller.ts";
import type { PacedRequest, RateLimiter } from "../callers/rate-limiter.ts";
import type { Excess } from "../policy/policy.ts";
import type { QuotaExcess, Reservation } from "../quotas/quotas.ts";
import { type Demand, demandOfCall, demandOfV2, LEASE_GRANT } from "./demand.ts";
import type { Enforcement } from "./enforcement.ts";

const WATCH = "/etcdserverpb.Watch/Watch";
/** Clients of these APIs choose their own metadata. */
const NETWORK_APIS = ["grpc", "gateway", "v2"];

export type Sender = Omit<InterceptedRequest, "target">;

export class LimitedRequest implements RequestObserver, PacedRequest {
  cost = 1;
  isScan = false;
  sizeBytes = 0;
  prepaidBytes = 0;
  readonly #state: Enforcement;
  readonly #request: Sender;
  #knownCaller: Caller | null = null;
  /** Set while the request is deferred. */
  #resume: (() => void) | null = null;
  /** The limiter to charge for the response. */
  #reads: RateLimiter | null = null;
  #reservation: Reservation | null = null;
  /** The rate that the current create request of a Watch stream exceeded. */
  #watchExcess: Excess | null = null;
  #watchers = 0;
  #sentBytes = 0;

  constructor(state: Enforcement, request: Sender) {
    this.#state = state;
    this.#request = request;
  }

  get isOpen(): boolean {
    return this.#request.isOpen;
  }

  get #caller(): Caller {
    if (this.#knownCaller?.isEvicted === false) return this.#knownCaller;
    const request = this.#request;
    this.#knownCaller = this.#state.callers.callerOf(request.principal(), request.peer.address);
    return this.#knownCaller;
  }

  received(message: Uint8Array): void {
    const { api, method } = this.#request;
    if (api === "v2") {
      this.sizeBytes += message.length;
      return;
    }
    this.sizeBytes = message.length;
    this.#watchExcess = null;
    const { host, policy } = this.#state;
    const hasRules = policy.prefixes.size + policy.users.size + policy.addresses.size > 0;
    const demand = hasRules ? demandOfCall(method, message) : null;
    if (demand === null || this.#knownCaller !== null || this.#request.principal() !== null) {
      this.admit(demand);
      return;
    }
    // The token was issued by an entry that this member has not applied yet.
    this.#defer();
    this.#continueAfter(host.replica.readIndex(), () => this.admit(demand));
  }

  v2Operation(operation: KeyOperation): void {
    this.admit(demandOfV2(operation));
  }

  /** Counts a request, and delays or rejects it if it exceeds a limit. */
  admit(demand: Demand | null): void {
    const caller = this.#caller;
    caller.requests.value++;
    caller.receivedBytes.value += this.sizeBytes;
    if (demand === null) {
      this.#proceed();
      return;
    }
    const limiter = demand.kind === "write" ? caller.writes : caller.reads;
    if (limiter === null || this.#isEssential) {
      this.#checkAmounts(demand);
      return;
    }
    this.cost = demand.cost;
    this.isScan = demand.isScan === true;
    const admitted = (): void => {
      // A transaction that writes can also read.
      if (demand.kind !== "watch") this.#reads = caller.reads;
      if (demand.kind === "write") this.prepaidBytes = 0;
      this.#checkAmounts(demand);
    };
    const excess = limiter.tryAdmit(this);
    if (excess === null) admitted();
    else if (this.#state.isEnforcing) this.#wait(limiter, excess, admitted);
    else {
      this.#state.record(caller, excess, "allowed");
      this.#checkAmounts(demand);
    }
  }

  get #isEssential(): boolean {
    const request = this.#request;
    return !NETWORK_APIS.includes(request.api) && request.header(ESSENTIAL_METADATA) !== undefined;
  }

  #wait(limiter: RateLimiter, excess: Excess, admitted: () => void): void {
    this.#defer();
    const isQueued = limiter.enqueue(this, (late) => {
      if (late === null && this.isOpen) {
        admitted();
        return;
      }
      if (late !== null) this.#rejectRate(late);
      this.#proceed();
    });
    if (isQueued) {
      this.#state.metrics.delayed.child(excess.limit).increment();
      return;
    }
    this.#rejectRate(excess);
    if (!limiter.delayRejection(() => this.#proceed())) this.#proceed();
  }

  #rejectRate(excess: Excess): void {
    // Rejecting the message would close the stream, with all of its watchers.
    if (this.#request.method === WATCH) this.#watchExcess = excess;
    else this.#rejectCaller(excess);
  }

  #rejectCaller(excess: Excess): void {
    this.#state.record(this.#caller, excess, "rejected");
    // Clients recognize this error by its exact text.
    const { text } = errorTable.TooManyRequests;
    this.#request.reject(GrpcStatus.ResourceExhausted, text, excess.text);
  }

  /** Checks the limits that are not rates. */
  #checkAmounts({ kind, writes }: Demand): void {
    const { host, quotas } = this.#state;
    const isV2 = this.#request.api === "v2";
    if (isV2 && kind === "watch") this.watcherStarting();
    if (writes.length === 0 || quotas.counters.isEmpty) {
      this.#proceed();
      return;
    }
    const { replica } = host;
    const growth = quotas.growthOf(writes, (key) =>
      isV2
        ? (replica.v2Node(key)?.value.length ?? NO_VALUE)
        : replica.keys.valueBytes(latin1ToBytes(key)),
    );
    const excess = quotas.excessOf(growth);
    if (excess !== null && this.#state.isEnforcing) {
      this.#rejectQuota(excess, !isV2 && replica.isAuthEnabled);
      return;
    }
    if (excess !== null) this.#state.record(this.#caller, excess, "allowed");
    if (growth.size > 0) {
      quotas.reserve(growth, host.clock.monotonicMs());
      this.#reservation = growth;
    }
    this.#proceed();
  }

  /**
   * A caller without write permission gets the handler's error instead, because a quota error would
   * reveal whether the key exists.
   */
  #rejectQuota(excess: QuotaExcess, checksPermission: boolean): void {
    const reject = (mayWrite: boolean): void => {
      if (mayWrite) {
        this.#state.record(this.#caller, excess, "rejected");
        this.#request.reject(GrpcStatus.ResourceExhausted, `${QUOTA_EXCEEDED}: ${excess.text}`);
      }
      this.#proceed();
    };
    if (!checksPermission) {
      reject(true);
      return;
    }
    this.#defer();
    this.#continueAfter(this.#mayWrite(excess.key), reject);
  }

  async #mayWrite(key: ByteText): Promise<boolean> {
    const user = this.#request.principal()?.user ?? "";
    if (user === "") return false;
    const access = await this.#state.host.replica.accessOf({ identity: { user } });
    if (access === null || access instanceof Error) return access === null;
    const wanted = latin1ToBytes(key);
    const permits = access.permissions.some((one) => one.write && contains(ofRequest(one), wanted));
    return access.isRoot || permits;
  }

  #defer(): void {
    this.#resume ??= this.#request.defer();
  }

  #proceed(): void {
    const resume = this.#resume;
    this.#resume = null;
    resume?.();
  }

  #continueAfter<Result>(work: Promise<Result>, next: (result: Result) => void): void {
    work.then(next).catch((error: unknown) => {
      this.#state.host.reportFailure("limit check", error);
      this.#proceed();
    });
  }

  watcherStarting(): void {
    const caller = this.#caller;
    const isFull = caller.watches >= (caller.rule?.["max-watches"] ?? Infinity);
    const excess = this.#watchExcess ?? (isFull ? caller.excess("max-watches") : null);
    if (excess !== null && this.#state.isEnforcing) {
      this.#rejectCaller(excess);
      return;
    }
    if (excess !== null) this.#state.record(caller, excess, "allowed");
    this.#watchers++;
    caller.watches++;
  }

  watchersEnded(count: number): void {
    this.#watchers -= count;
    if (count > 0) this.#caller.watches -= count;
  }

  sent(head: Uint8Array, body: Uint8Array): void {
    const caller = this.#caller;
    this.#sentBytes += head.length + body.length;
    caller.sentBytes.value += head.length + body.length;
    if (this.#request.method !== LEASE_GRANT) return;
    const { ID } = etcdserverpb.decodeLeaseGrantResponse(body.length > 0 ? body : head);
    this.#state.leases.add(ID, caller);
  }

  proposalSettled(): void {
    if (this.#reservation !== null) this.#state.quotas.release(this.#reservation);
  }

  finished({ responseBytes = 0, httpStatus = 0 }: RequestOutcome): void {
    if (this.#reservation !== null) {
      this.#state.quotas.release(this.#reservation, httpStatus >= 200 && httpStatus < 300);
    }
    if (this.#request.api === "v2") {
      // The request was not for a key, or was not authorized.
      if (this.#knownCaller === null) this.admit(null);
      this.watchersEnded(this.#watchers);
    }
    if (this.#knownCaller !== null) this.#caller.sentBytes.value += responseBytes - this.#sentBytes;
    this.#reads?.chargeResponse(this, responseBytes);
  }
}
