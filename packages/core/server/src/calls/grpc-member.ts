/**
 * Adds what client calls need to the replica from `@kvorum/member`: caller identification, response
 * headers, redirects and request metrics. For everything else, services use `replica`. All calls are
 * made on the member's single thread, outside apply.
 */

import type { UnaryCall } from "@kvorum/http2";
import {
  type Bootstrap,
  CallbackWaiter,
  Member,
  type MemberDirectories,
  type MemberEvents,
  type MemberEnvironment as ReplicaEnvironment,
  type MemberSettings as ReplicaSettings,
  type Waiter,
} from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import { type Caller, canonicalRequest, type Store, type StoreResponse } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { Callers } from "../auth/callers.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import { type Heap, HeapBudget, UNLIMITED_HEAP } from "../memory/heap-budget.ts";
import { rejectionReporter } from "../memory/heap-warnings.ts";
import { ClientRequests } from "../metrics/client-requests.ts";
import type { ServerMetrics } from "../metrics/families.ts";
import { RequestTiming } from "../metrics/request-timing.ts";
import { Redirects } from "../redirects/redirects.ts";
import { RetryTimers } from "../redirects/retry-timers.ts";
import { Withdrawals } from "../redirects/withdrawals.ts";
import { CallWaiter } from "./call-waiter.ts";
import { ReproposingWaiter } from "./reproposing-waiter.ts";
import { ResponseHeaders } from "./response-header.ts";

export interface MemberSettings extends ReplicaSettings {
  readonly maxTxnOps: number;
  /** --redirect-when-isolated. Defaults to true. */
  readonly redirectWhenIsolated?: boolean;
  /**
   * Whether the store is kept on the heap, in which case every write must pass heap admission
   * control. Defaults to false.
   */
  readonly isInMemory?: boolean;
  /** Treats the common name of a verified client certificate as a user name. Off by default. */
  readonly trustsClientCertificates?: boolean;
}

export interface MemberEnvironment extends ReplicaEnvironment {
  readonly metrics: ServerMetrics;
  /** Unlimited by default. */
  readonly heap?: Heap;
  /**
   * The token authority. Absent with --auth-token=simple, in which case tokens come from the Raft
   * log.
   */
  readonly tokens?: TokenAuthority | null;
  /** Lets interceptors observe the proposal of a call. */
  readonly wrapWaiter?: WrapWaiter | undefined;
}

export type WrapWaiter = (call: UnaryCall, waiter: Waiter, proposedMs: number) => Waiter;

export class GrpcMember {
  readonly replica: Member;
  readonly id: bigint;
  readonly clusterId: bigint;
  readonly store: Store;
  readonly settings: MemberSettings;
  readonly logger: Logger;
  readonly headers: ResponseHeaders;
  readonly timing: RequestTiming;
  readonly callers: Callers;
  /** Every request that adds long-lived state to the heap must pass this admission check first. */
  readonly heap: HeapBudget;
  readonly clientRequests: ClientRequests;
  readonly redirects: Redirects;
  readonly retryTimers: RetryTimers;
  readonly withdrawals: Withdrawals;
  readonly timers: MemberEnvironment["timers"];
  readonly #clock: MemberEnvironment["clock"];
  readonly #wrapWaiter: WrapWaiter | null;

  /** See `Member.open` in `@kvorum/member`. */
  static async open(
    settings: MemberSettings,
    directories: MemberDirectories,
    environment: MemberEnvironment,
    bootstrap: Bootstrap | null,
    events: MemberEvents,
  ): Promise<GrpcMember> {
    const replica = await Member.open(settings, directories, environment, bootstrap, events);
    return new GrpcMember(replica, settings, environment);
  }

  constructor(replica: Member, settings: MemberSettings, environment: MemberEnvironment) {
    const { clock, metrics } = environment;
    const { store } = replica;
    this.replica = replica;
    this.id = replica.id;
    this.clusterId = replica.clusterId;
    this.store = store;
    this.settings = settings;
    this.logger = environment.logger;
    this.headers = new ResponseHeaders({ clusterId: this.clusterId, memberId: this.id });
    this.timing = new RequestTiming(metrics, replica.loopHolds);
    this.callers = new Callers({
      auth: store.auth,
      appliedIndex: () => store.appliedIndex,
      nowMs: () => clock.monotonicMs(),
      tokens: environment.tokens ?? null,
      trustsCertificates: settings.trustsClientCertificates ?? false,
    });
    const { heap = UNLIMITED_HEAP, logger } = environment;
    const onRejected = rejectionReporter({ heap, clock, logger, counters: metrics.heapRejections });
    this.heap = new HeapBudget({ heap, clock, onRejected });
    this.clientRequests = new ClientRequests(metrics.clientRequests);
    this.redirects = new Redirects({
      isEnabled: settings.redirectWhenIsolated ?? true,
      electionTimeoutMs: settings.electionTimeoutMs,
      replica,
      clock,
      timers: environment.timers,
      random: environment.random,
      count: (kind) => metrics.redirectedCalls.child(kind).increment(),
    });
    this.retryTimers = new RetryTimers(environment.timers);
    this.withdrawals = new Withdrawals(replica, { clock, timers: this.retryTimers });
    this.timers = environment.timers;
    this.#clock = clock;
    this.#wrapWaiter = environment.wrapWaiter ?? null;
  }

  start(): Promise<void> {
    return this.replica.start();
  }
  async stop(): Promise<void> {
    this.redirects.release();
    await this.replica.stop();
    this.retryTimers.fireAll();
  }
  /** Stops the member after an unexpected error, which is any error other than a request error. */
  fail(error: unknown): void {
    this.replica.fail(error);
  }

  /**
   * Proposes a copy of the client's request bytes, re-encoded if other etcd releases could decode them
   * differently. Responds to the call once the entry is durable on a majority and applied.
   * @param caller - the caller against which the entry is authorized at apply time, or null if auth
   *   is disabled.
   * @throws DecodeError if Go etcd would reject the bytes as malformed.
   */
  proposeCall(field: number, request: Uint8Array, call: UnaryCall, caller: Caller | null): void {
    if (this.redirects.takes(call, "write", request)) return;
    const canonical = canonicalRequest(field, request);
    const nowMs = this.#clock.monotonicMs();
    const callWaiter = new CallWaiter(this, call, field, nowMs);
    const observed = this.#wrapWaiter?.(call, callWaiter, nowMs) ?? callWaiter;
    const checked = this.callers.ofEntry(call, caller);
    const waiter = checked === null ? observed : new ReproposingWaiter(this, call, observed, nowMs);
    this.replica.proposals.propose(field, canonical, waiter, nowMs, checked);
  }

  /**
   * Proposes an internal request and calls `settled` once. If the request has to wait for a leader,
   * it is proposed only if the caller still needs it when a leader is available.
   */
  propose(
    field: number,
    request: Uint8Array,
    settled: (
      ...outcome: [error: RequestError, response: null] | [error: null, response: StoreResponse]
    ) => void,
    isWanted: () => boolean = () => true,
  ): void {
    const waiter = new CallbackWaiter({
      isWanted,
      settled: ({ error, response }) => {
        if (response !== null) settled(null, response);
        else settled(error ?? new RequestError("Stopped"), null);
      },
      failed: (error) => settled(error, null),
    });
    this.replica.proposals.propose(field, request, waiter);
  }

  /**
   * See `Reading.afterReadIndex`.
   * @param call - a call without effects so far. An isolated member may redirect it instead of
   *   calling back.
   * @param request - see `Redirects.takes`.
   */
  afterReadIndex(
    callback: (error: RequestError | null) => void,
    call?: UnaryCall,
    request?: Uint8Array,
  ): void {
    if (call !== undefined && this.redirects.takes(call, "read", request)) return;
    const { sharing } = this.callers;
    if (sharing === null) {
      this.replica.reads.afterReadIndex(callback, call);
      return;
    }
    this.replica.reads.afterReadIndex((error) => {
      // If a snapshot has brought the member to the read index, the caller's token may arrive later.
      const { catchingUp } = sharing;
      if (catchingUp === null || (call && !this.callers.isTokenPending(call))) callback(error);
      else catchingUp.then(() => callback(error)).catch((cause: unknown) => this.fail(cause));
    }, call);
  }

  /**
   * Returns whether the quota allows a write of `costBytes`. If it does not, raises the NOSPACE
   * alarm through the Raft log.
   */
  admitWrite(costBytes: number): boolean {
    const usesHeap = this.settings.isInMemory === true && costBytes > 0;
    if (usesHeap && !this.heap.admits("data", costBytes)) return false;
    return this.replica.maintenance.admitWrite(costBytes);
  }

  /** The current monotonic time. */
  get nowMs(): number {
    return this.#clock.monotonicMs();
  }
  get wallMs(): number {
    return this.#clock.wallMs();
  }
}
