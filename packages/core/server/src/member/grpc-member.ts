/**
 * The member as seen by its gRPC services. Wraps the replica from `@kvorum/member` and adds caller
 * identification, response headers and request metrics.
 */

import type { UnaryCall } from "@kvorum/http2";
import {
  type Bootstrap,
  CallbackWaiter,
  type KeyspaceWriting,
  Member,
  type MemberDirectories,
  type MemberEvents,
  type MemberStatus,
  type MemberEnvironment as ReplicaEnvironment,
  type MemberSettings as ReplicaSettings,
  type Waiter,
} from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import { type Caller, canonicalRequest, type Store } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { Callers } from "../auth/callers.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import { CallWaiter } from "../calls/call-waiter.ts";
import { ResponseHeaders } from "../calls/response-header.ts";
import type { ServedMember } from "../calls/served-member.ts";
import { type Heap, HeapBudget, UNLIMITED_HEAP } from "../memory/heap-budget.ts";
import { rejectionReporter } from "../memory/heap-warnings.ts";
import { ClientRequests } from "../metrics/client-requests.ts";
import type { ServerMetrics } from "../metrics/families.ts";
import { RequestTiming } from "../metrics/request-timing.ts";
import { Redirects } from "../redirects/redirects.ts";
import { RetryTimers } from "../redirects/retry-timers.ts";
import { Withdrawals } from "../redirects/withdrawals.ts";
import { ReproposingWaiter } from "./reproposing-waiter.ts";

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

export class GrpcMember implements ServedMember {
  readonly replica: Member;
  readonly id: bigint;
  readonly clusterId: bigint;
  readonly store: Store;
  readonly settings: MemberSettings;
  readonly disk: Member["disk"];
  readonly jobs: Member["jobs"];
  readonly reads: Member["largeReads"];
  readonly leases: Member["leases"];
  readonly requestTimeoutMs: number;
  readonly appends: Member["appends"];
  readonly logger: Logger;
  readonly headers: ResponseHeaders;
  readonly timing: RequestTiming;
  readonly loopHolds: Member["loopHolds"];
  readonly callers: Callers;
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
    this.disk = replica.disk;
    this.jobs = replica.jobs;
    this.reads = replica.largeReads;
    this.leases = replica.leases;
    this.requestTimeoutMs = replica.requestTimeoutMs;
    this.appends = replica.appends;
    this.logger = environment.logger;
    this.headers = new ResponseHeaders({ clusterId: this.clusterId, memberId: this.id });
    this.loopHolds = replica.loopHolds;
    this.timing = new RequestTiming(metrics, this.loopHolds);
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
  fail(error: unknown): void {
    this.replica.fail(error);
  }

  // Writes and reads -------------------------------------------------------------------------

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

  propose: ServedMember["propose"] = (field, request, settled, isWanted = () => true) => {
    const waiter = new CallbackWaiter({
      isWanted,
      settled: ({ error, response }) => {
        if (response !== null) settled(null, response);
        else settled(error ?? new RequestError("Stopped"), null);
      },
      failed: (error) => settled(error, null),
    });
    this.replica.proposals.propose(field, request, waiter);
  };

  proposeKeyspace(...request: Parameters<KeyspaceWriting["propose"]>): void {
    this.replica.keyspace.propose(...request);
  }

  get canReadNow(): boolean {
    return this.replica.reads.canReadNow;
  }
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

  // Members and leases -----------------------------------------------------------------------

  members(): ReturnType<ServedMember["members"]> {
    return this.replica.membership.list();
  }
  get isReconfigurationStrict(): boolean {
    return this.replica.membership.isStrict;
  }
  reconfigurationView(): ReturnType<ServedMember["reconfigurationView"]> {
    return this.replica.membership.view();
  }
  proposeChange(...change: Parameters<ServedMember["proposeChange"]>): () => void {
    return this.replica.membership.propose(...change);
  }
  promote(...requested: Parameters<ServedMember["promote"]>): ReturnType<ServedMember["promote"]> {
    return this.replica.promote(...requested);
  }
  transferLeadership(target: bigint, done: () => void): () => void {
    return this.replica.transferLeadership(target, done);
  }
  get transferTarget(): bigint | null {
    return this.replica.transferTarget;
  }
  get votersCount(): number {
    return this.store.members.list.filter(({ isLearner }) => !isLearner).length;
  }
  nextLeaseId(): bigint {
    return this.replica.nextLeaseId();
  }

  // Maintenance ------------------------------------------------------------------------------

  admitWrite(costBytes: number): boolean {
    const usesHeap = this.settings.isInMemory === true && costBytes > 0;
    if (usesHeap && !this.heap.admits("data", costBytes)) return false;
    return this.replica.maintenance.admitWrite(costBytes);
  }
  exportDatabase(
    signal?: AbortSignal,
    withV2?: boolean,
  ): ReturnType<ServedMember["exportDatabase"]> {
    return this.replica.maintenance.exportDatabase(signal, withV2);
  }
  defragment(): Promise<void> {
    return this.replica.maintenance.defragment();
  }
  drainCompaction(): Promise<void> {
    return this.replica.maintenance.drainCompaction();
  }
  whenCompacted(revision: number, done: () => void): void {
    this.replica.maintenance.whenCompacted(revision, done);
  }
  wakeCatchUp(): void {
    this.replica.maintenance.wakeCatchUp();
  }

  // State ------------------------------------------------------------------------------------

  get nowMs(): number {
    return this.#clock.monotonicMs();
  }
  get wallMs(): number {
    return this.#clock.wallMs();
  }
  get isLeader(): boolean {
    return this.replica.leadership.isLeader;
  }
  get hasLeader(): boolean {
    return this.replica.leadership.hasLeader;
  }
  get isLearner(): boolean {
    return this.replica.leadership.isLearner;
  }
  get expectsLeader(): boolean {
    return this.replica.leadership.expectsLeader;
  }
  get appliedTerm(): number {
    return this.store.appliedTerm;
  }
  get pendingProposalsCount(): number {
    return this.replica.proposals.pendingCount;
  }
  get mayHaveGoBefore37(): boolean {
    return this.replica.mayHaveGoBefore37;
  }

  get quotaBackendBytes(): number {
    return this.replica.quotaBackendBytes;
  }
  get maxRequestBytes(): number {
    return this.settings.maxRequestBytes;
  }
  get maxTxnOps(): number {
    return this.settings.maxTxnOps;
  }
  get versions(): ServedMember["versions"] {
    return this.replica.versions;
  }
  status(): MemberStatus {
    return this.replica.status;
  }
  raftStatus(): ReturnType<Member["raftStatus"]> {
    return this.replica.raftStatus();
  }
}
