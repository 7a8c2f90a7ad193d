/**
 * A member without a log, disk or sockets, for service tests. Proposals are applied synchronously
 * in memory, and calls are plain objects that record their responses.
 */

import { crc32c, GRPC_REQUESTER, type Timers, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type {
  BidiStreamHandler,
  CallContext,
  GrpcRoutes,
  ServerStreamHandler,
  StreamCall,
  UnaryCall,
  UnaryHandler,
} from "@kvorum/http2";
import type { LargeReadCaller } from "@kvorum/member";
import { RequestIds } from "@kvorum/member";
import { PeerLease } from "@kvorum/peer";
import { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import type { StoreResponse } from "@kvorum/store";
import {
  type ApplyOutcome,
  type Caller,
  finishSteps,
  RequestField,
  Store,
  wrapRequest,
} from "@kvorum/store";
import { LoopHolds, MetricsRegistry } from "@kvorum/telemetry";
import { Callers } from "../auth/callers.ts";
import { type PasswordAlgorithm, Passwords } from "../auth/passwords.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import { ResponseHeaders } from "../calls/response-header.ts";
import type { ServedMember } from "../calls/served-member.ts";
import { ClientRequests } from "../metrics/client-requests.ts";
import { createServerMetrics } from "../metrics/families.ts";
import { RequestTiming } from "../metrics/request-timing.ts";
import { Redirects } from "../redirects/redirects.ts";
import { createServices, type Services } from "../services/index.ts";

/** A fake for bcrypt that returns the plaintext password wrapped in `hash(...)`. */
const plainPasswords: PasswordAlgorithm = {
  hash: async (password) => `hash(${password})`,
  verify: async (password, hash) => hash === `hash(${password})`,
};

const idleTimers = { after: () => ({ cancel: () => {} }), soon: () => ({ cancel: () => {} }) };

export class ServedMemberAlone implements ServedMember {
  readonly id = 1n;
  readonly store: Store;
  readonly headers: ResponseHeaders = new ResponseHeaders({ clusterId: 2n, memberId: 1n });
  readonly callers: Callers;
  readonly clientRequests: ClientRequests;
  readonly timing: RequestTiming;
  readonly routes: GrpcRoutes;
  readonly services: Services;
  nowMs = 0;
  readonly wallMs = 0;
  readonly maxRequestBytes = 1 << 20;
  readonly maxTxnOps = 128;
  readonly isLearner = false;
  readonly hasLeader = true;
  readonly redirects = new Redirects({
    isEnabled: false,
    electionTimeoutMs: 1000,
    replica: {
      isolation: { state: "connected", onChange() {}, whenLost: () => () => {} },
      proposals: { isAccepting: true },
      redirect() {},
    },
    clock: { monotonicMs: () => 0 },
    timers: idleTimers,
    random: { below: () => 0 },
    count() {},
  });
  readonly retryTimers: Timers;
  readonly withdrawals: ServedMember["withdrawals"] = {
    withdraw: async (request) =>
      void this.apply(
        RequestField.TXN,
        etcdserverpb.encodeTxnRequest(request),
        this.store.auth.rootCaller,
      ),
  };
  readonly isLeader = true;
  readonly expectsLeader = true;
  canReadNow = true;
  readonly isReconfigurationStrict = false;
  mayHaveGoBefore37 = false;
  readonly quotaBackendBytes = 2 ** 31;
  readonly heap: ServedMember["heap"] = { admits: () => true, limitBytes: 2 ** 32 };
  /** The logged errors. Each item is the log message followed by the error. */
  readonly loggedErrors: string[] = [];
  readonly reads: ServedMember["reads"] = {
    serve: (request, caller) => {
      if ("reads" in request) throw new Error("this fake does not serve deferred reads");
      respondImmediately(
        "key" in request ? this.store.range(request) : this.store.txnReadOnly(request),
        caller,
      );
    },
  };
  readonly logger: ServedMember["logger"] = {
    info: () => {},
    warn: () => {},
    error: (message, fields) => {
      this.loggedErrors.push(`${message}: ${String(fields?.["error"])}`);
    },
  };
  /** A hook that runs once, after the next proposal and before its entry is applied. */
  beforeApply: (() => void) | null = null;
  /**
   * The number of requests that executed without an error. Defragmentation and similar operations
   * are counted too.
   */
  effects = 0;
  readonly #ids = new RequestIds(1n, 0);

  constructor(
    options: {
      trustsCertificates?: boolean;
      tokens?: TokenAuthority;
      passwords?: Passwords;
      timers?: Timers;
      rechecksWatches?: boolean;
    } = {},
  ) {
    this.store = Store.open({
      backend: new MemoryBackend(),
      crc32c,
      minLeaseTtlSeconds: 1,
      quotaBackendBytes: 0,
      passwordHasher: { hash: (password) => utf8ToBytes(`hash(${password})`) },
    });
    this.callers = new Callers({
      auth: this.store.auth,
      appliedIndex: () => this.store.appliedIndex,
      nowMs: () => this.nowMs,
      tokens: options.tokens ?? null,
      trustsCertificates: options.trustsCertificates ?? false,
    });
    const metrics = createServerMetrics(new MetricsRegistry());
    this.timing = new RequestTiming(
      metrics,
      new LoopHolds(metrics.loopHoldDuration, metrics.longestLoopHold),
    );
    this.clientRequests = new ClientRequests(metrics.clientRequests);
    this.store.lessor.promote({ nowMs: 0, extendMs: 0 });
    this.retryTimers = options.timers ?? idleTimers;
    let tokens = 0;
    this.services = createServices(this, {
      timers: options.timers ?? idleTimers,
      rechecksWatches: options.rechecksWatches ?? true,
      electionTimeoutMs: 1000,
      progressNotifyIntervalMs: 1000,
      jitter: () => 0,
      passwords: options.passwords ?? createPlainPasswords(),
      tokens: options.tokens ?? null,
      tokenPrefix: () => `token${String.fromCharCode(97 + (tokens++ % 26))}`,
      runSliced: (job, done, failed) => {
        try {
          for (let step = job.next(); ; step = job.next()) {
            if (step.done !== true) continue;
            done(step.value);
            break;
          }
        } catch (error) {
          failed(error);
        }
        return () => {};
      },
    });
    this.routes = this.services.routes;
  }

  get appliedTerm(): number {
    return this.store.appliedTerm;
  }

  /** Applies a request as the next entry of the log. */
  apply(field: number, request: Uint8Array, caller: Caller | null): ApplyOutcome {
    const hook = this.beforeApply;
    this.beforeApply = null;
    hook?.();
    const data = wrapRequest(field, request, this.#ids, this.#ids.nextLow(), caller);
    const index = this.store.appliedIndex + 1;
    const type = raftpb.EntryType.EntryNormal;
    const outcome = this.store.apply({ index, term: 2, type, data }, { nowMs: this.nowMs });
    if (outcome.error === null) this.effects++;
    return outcome;
  }

  proposeCall(field: number, request: Uint8Array, call: UnaryCall, caller: Caller | null): void {
    const { response, error } = this.apply(field, request, this.callers.ofEntry(call, caller));
    if (response?.deferred) throw new Error("this fake does not serve deferred reads");
    if (response !== null) {
      call.respondJoined(this.headers.field(response.revision, this.appliedTerm), response.body);
    } else if (error !== null) call.fail(error.status, error.message);
  }

  propose: ServedMember["propose"] = (field, request, settled) => {
    const { response, error } = this.apply(field, request, null);
    if (response !== null) settled(null, response);
    else settled(error ?? new RequestError("Stopped"), null);
  };

  fail(error: unknown): never {
    throw error;
  }

  afterReadIndex(callback: (error: RequestError | null) => void): void {
    callback(null);
  }

  admitWrite(): boolean {
    return true;
  }

  wakeCatchUp(): void {}

  nextLeaseId(): bigint {
    return this.#ids.nextLeaseId();
  }

  readonly leases: ServedMember["leases"] = {
    isBatching: true,
    renewNow: (id) => {
      const outcome = this.store.lessor.renew(id, this.nowMs);
      return typeof outcome === "number" ? outcome : null;
    },
    renew: () => Promise.reject(new RequestError("LeaseNotFound")),
    timeToLive: ({ id, keys }) => {
      const { lessor } = this.store;
      const found = lessor.timeToLive(id, this.nowMs);
      if (found === null) return Promise.reject(new RequestError("LeaseNotFound"));
      const lease = new PeerLease({
        id,
        ttl: found.remainingSeconds,
        grantedTtl: found.grantedTtlSeconds,
        packedKeys: keys ? finishSteps(lessor.packedKeysOf(id, 1000))! : new Uint8Array(0),
      });
      return Promise.resolve(lease);
    },
  };

  proposeChange: ServedMember["proposeChange"] = (_change, settled) => {
    this.effects++;
    settled(null);
    return () => {};
  };

  reconfigurationView(): never {
    throw new Error("reconfiguration is not checked strictly here");
  }

  promote(): Promise<readonly etcdserverpb.Member[]> {
    this.effects++;
    return Promise.resolve([]);
  }

  transferLeadership(_target: bigint, done: () => void): () => void {
    this.effects++;
    done();
    return () => {};
  }

  exportDatabase(_signal: AbortSignal): ReturnType<ServedMember["exportDatabase"]> {
    this.effects++;
    return Promise.reject(new RequestError("Stopped"));
  }

  status(): ReturnType<ServedMember["status"]> {
    return { leaderId: 1n, committedIndex: 0, term: 2, isLearner: false };
  }

  members(): readonly etcdserverpb.Member[] {
    return [];
  }

  get versions(): { server: string; cluster: string | null; storage: string } {
    return {
      server: "3.7.1",
      cluster: this.store.members.clusterVersion,
      storage: "3.7.0",
    };
  }

  drainCompaction(): Promise<void> {
    return Promise.resolve();
  }

  defragment(): Promise<void> {
    this.effects++;
    return Promise.resolve();
  }

  /**
   * Calls a method and waits for its response, or for the first message of a stream. The status of
   * the result is null if the call gets no response.
   */
  async call(path: string, request: Uint8Array, caller: CallerSide = {}): Promise<CallRecord> {
    const route = this.routes.find(path);
    if (route === undefined) throw new Error(`no method ${path}`);
    const call = new RecordedCall(path, caller);
    if (route.unaryHandler !== null) (route.unaryHandler as UnaryHandler)(request, call);
    else if (route.serverStreamHandler !== null) {
      (route.serverStreamHandler as ServerStreamHandler)(request, call);
    } else {
      (route.bidiStreamHandler as BidiStreamHandler)(call);
      call.deliver(request);
    }
    // Password checks, followers and locks respond asynchronously, after several microtasks.
    for (let turn = 0; call.isSilent && turn < 200; turn++) await Promise.resolve();
    return call;
  }
}

/** The metadata and TLS identity that a client sends with a call. */
export interface CallerSide {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly tlsCommonName?: string;
  readonly peer?: CallContext["peer"];
}

export interface CallRecord {
  /** The final gRPC status, or null while the call is open. */
  readonly status: number | null;
  readonly errorText: string;
  /** The response messages. */
  readonly messages: readonly Uint8Array[];
}

export class RecordedCall implements UnaryCall, StreamCall, CallContext, CallRecord {
  readonly requester = GRPC_REQUESTER;
  readonly path: string;
  readonly deadlineMs = null;
  readonly peer: { readonly address: string; readonly tlsCommonName: string | null };
  readonly bufferedBytes = 0;
  status: number | null = null;
  errorText = "";
  readonly messages: Uint8Array[] = [];
  readonly #metadata: Readonly<Record<string, string>>;
  readonly #parts: Uint8Array[] = [];
  #awaitedBytes = 0;
  #onMessage: (message: Uint8Array) => void = () => {};
  #onHalfClose = (): void => {};
  #onCancel: Parameters<CallContext["onCancel"]>[0] = () => {};

  constructor(path: string, caller: CallerSide = {}) {
    this.path = path;
    this.#metadata = caller.metadata ?? {};
    this.peer = caller.peer ?? { address: "here", tlsCommonName: caller.tlsCommonName ?? null };
  }

  get isSilent(): boolean {
    return this.status === null && this.messages.length === 0;
  }

  get isOpen(): boolean {
    return this.status === null;
  }

  deliver(message: Uint8Array): void {
    this.#onMessage(message);
  }

  metadata(name: string): string | undefined {
    return this.#metadata[name];
  }

  halfClose(): void {
    this.#onHalfClose();
  }

  onHalfClose(callback: () => void): void {
    this.#onHalfClose = callback;
  }

  onDrain(): void {}
  pauseReading(): void {}
  resumeReading(): void {}

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }

  onCancel(callback: Parameters<CallContext["onCancel"]>[0]): void {
    this.#onCancel = callback;
  }

  /** Simulates cancellation by the client. */
  cancel(): void {
    this.#onCancel("canceled");
  }

  respond(message: Uint8Array): void {
    this.respondJoined(message, new Uint8Array(0));
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    this.sendJoined(head, body);
    this.end();
  }

  respondInParts(messageBytes: number): void {
    this.#awaitedBytes = messageBytes;
  }

  respondPart(part: Uint8Array): boolean {
    this.#parts.push(part.slice());
    this.#awaitedBytes -= part.length;
    if (this.#awaitedBytes > 0) return true;
    this.respond(Buffer.concat(this.#parts));
    return false;
  }

  send(message: Uint8Array): boolean {
    return this.sendJoined(message, new Uint8Array(0));
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    if (this.isOpen) this.messages.push(Buffer.concat([head, body]));
    return true;
  }

  end(): void {
    this.status ??= 0;
  }

  fail(status: number, message: string): void {
    if (this.status !== null) return;
    this.status = status;
    this.errorText = message;
  }
}

function respondImmediately(
  { revision, body }: StoreResponse,
  { call, header, ended }: LargeReadCaller,
): void {
  const head = header(revision);
  call.respondInParts(head.length + body.length);
  call.respondPart(head);
  if (body.length > 0) call.respondPart(body);
  ended(null);
}

/** Passwords that are checked within a few microtasks, however busy the host is. */
export function createPlainPasswords(): Passwords {
  const soon = (callback: () => void) => {
    queueMicrotask(callback);
    return { cancel: () => {} };
  };
  return new Passwords(plainPasswords, { clock: new FakeTime(), timers: { ...idleTimers, soon } });
}
