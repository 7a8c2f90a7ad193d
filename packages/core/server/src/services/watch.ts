/**
 * The Watch service. One stream carries many watchers. docs/spec/api.md 4.
 *
 * The watch hub decides which events a watcher sees, and this file turns the hub's batches into
 * responses. A batch's events are encoded once for all watchers that share a view. Each delivery is
 * then a short prefix plus the shared events, joined in the connection's output buffer.
 *
 * When that buffer is full, the stream rejects deliveries until the buffer drains. The hub then
 * resumes each watcher from where it stopped, so a slow reader uses no memory here. A blocked
 * stream also stops reading requests, which limits the number of responses that can queue up.
 * A watcher also rejects deliveries while its user lacks the permission.
 */

import { bytesToLatin1, type TimerHandle, type Timers } from "@kvorum/base";
import type { CallContext, GrpcRoutes, StreamCall } from "@kvorum/http2";
import {
  etcdserverpb,
  GrpcStatus,
  grpcStatusName,
  isGoClient,
  isRenewedToken,
  isStaleTokenReason,
  RequestError,
  Writer,
} from "@kvorum/proto";
import {
  DUPLICATE_WATCH_ID,
  fragmentEvents,
  type WatchBatch,
  type Watcher,
  type WatchSink,
  watchRejection,
} from "@kvorum/store";
import { ExtensionPeer } from "../auth/extension-peer.ts";
import { GatewayPeer } from "../auth/gateway-peer.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { LeaderMonitor } from "../calls/leader-monitor.ts";
import { InnerCall } from "../calls/local-calls.ts";
import type { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { failStream, gateError, resumableStreamGate } from "../calls/unary.ts";
import { HEAP_COSTS } from "../memory/heap-budget.ts";
import { cancelIfRevisionLost } from "./lost-revision.ts";
import { type AccessLoss, lossReport, WatchPermissions } from "./watch-permission.ts";

const PATH = "/etcdserverpb.Watch/Watch";
/**
 * Responses are fragmented at the request size limit plus this many bytes, if the watcher requested
 * fragmentation.
 */
const FRAGMENT_OVERHEAD_BYTES = 512 * 1024;
/**
 * Upper bound on the size of a response prefix. The header field takes at most 46 bytes, the ID
 * field 11 bytes, and a flag 2 bytes.
 */
const HEAD_BYTES_MAX = 64;
const NO_WATCH_ID = -1n;
/**
 * Maximum number of requests that are queued while this member waits to apply the entry that issued
 * the caller's token. The client's flow-control window allows only a few hundred.
 */
const MAX_EARLY_REQUESTS = 20_000;
/** Marks a watcher that is about to be stopped. */
const ACCESS_LOST = -1;
/** The key to use if a request's key is empty. */
const FIRST_KEY = new Uint8Array(1);

export interface WatchServiceOptions {
  readonly leaderMonitor: LeaderMonitor;
  readonly longLived: LongLivedStreams;
  readonly timers: Timers;
  /** The interval between progress notifications for an idle watcher, before jitter. */
  readonly progressNotifyIntervalMs: number;
  /** Returns a stream's jitter, a number in [0, 1). */
  readonly jitter: () => number;
  /** --auth-recheck-watches. Default: true. */
  readonly rechecksWatches?: boolean;
  /** Overrides the size from which responses are fragmented. Only the simulator sets it. */
  readonly fragmentBytes?: number | undefined;
}

/** Implemented by a call that an interceptor observes. */
export interface WatcherAccount {
  /** Counts a new watcher, or returns the error that rejects it. */
  admitWatcher(): Pick<RequestError, "status" | "message"> | null;
  releaseWatchers(count: number): void;
  /** Whether events that are older than their watcher may be sent now. */
  admitsHistory(sizeBytes: number): boolean;
}

export interface WatchStreamsGauge {
  openStreams: number;
}

export function registerWatch(
  routes: GrpcRoutes,
  member: GrpcMember,
  options: WatchServiceOptions,
): WatchStreamsGauge {
  const gauge: WatchStreamsGauge = { openStreams: 0 };
  routes.bidiStream(PATH, (call) => {
    member.redirects.streamOpened(call);
    const rejection = gateError(member, call, resumableStreamGate);
    if (rejection !== null) {
      failStream(member, call, rejection);
      return;
    }
    gauge.openStreams++;
    let isDone = false;
    const end = (): void => {
      if (isDone) return;
      isDone = true;
      gauge.openStreams--;
      member.redirects.untrack(call);
      options.leaderMonitor.release(call);
      stream.close();
    };
    const stream = new WatchStream(member, call, options, end);
    call.onCancel(end);
    member.redirects.track(call, {
      kind: "watch",
      isResumable: () => stream.isResumable,
      prepare: () => {
        stream.sendLastProgress();
        end();
      },
    });
    options.leaderMonitor.guard(call, end);
    options.longLived.add(call, end, () => stream.sendLastProgress());
  });
  return gauge;
}

class WatchStream {
  readonly #member: GrpcMember;
  readonly #call: StreamCall & Partial<WatcherAccount>;
  /** The watchers of a lock or an election count for the client's call. */
  readonly #account: CallContext & Partial<WatcherAccount>;
  readonly #options: WatchServiceOptions;
  /** Cleans up after the call has finished for any reason. */
  readonly #end: () => void;
  readonly #watchers = new Map<bigint, StreamWatcher>();
  #nextId = 0n;
  #isBlocked = false;
  #isClosed = false;
  #isHalfClosed = false;
  #isEndCheckScheduled = false;
  #isNew = true;
  /** Whether a watch has been created, so that the token was valid at some time. */
  #wasAuthorized = false;
  /** Null if a permission is checked only when its watcher is created. */
  readonly #permissions: WatchPermissions | null;
  /**
   * Requests that are queued until this member has applied the entry that issued the caller's
   * token. Null if no requests are waiting.
   */
  #early: Uint8Array[] | null = null;
  #progressTimer: TimerHandle | null = null;

  constructor(member: GrpcMember, call: StreamCall, options: WatchServiceOptions, end: () => void) {
    this.#end = end;
    this.#member = member;
    this.#call = call;
    this.#account = call instanceof InnerCall ? call.outer : call;
    this.#options = options;
    const isExempt =
      options.rechecksWatches === false ||
      // A waiter's watch reveals nothing, and withholding its event would hold up the queue.
      (call instanceof InnerCall && call.isQueuing) ||
      // An extension decides for itself when its clients lose access.
      call.peer instanceof ExtensionPeer;
    this.#permissions = isExempt ? null : new WatchPermissions(member, call);
    call.onMessage((bytes) => this.#request(bytes));
    call.onDrain(() => {
      this.#isBlocked = false;
      call.resumeReading();
      member.replica.maintenance.wakeCatchUp();
    });
    call.onHalfClose(() => {
      // Every JSON request half-closes, and its client expects the response to stay open, as in etcd.
      this.#isHalfClosed = !(call.peer instanceof GatewayPeer);
      this.#endIfUnused();
    });
  }

  /**
   * Finishes a half-closed stream that has no active watcher, because no response can follow. jetcd
   * leaves such a stream for each closed watcher, and they would use up the connection's streams.
   */
  #endIfUnused(): void {
    if (!this.#isHalfClosed || this.#isClosed || this.#early !== null) return;
    if (this.#watchers.values().some(({ watcher }) => watcher !== null)) return;
    this.#call.end();
    this.#end();
  }

  /** Called if the member has canceled a watcher, possibly during a delivery. */
  scheduleEndCheck(): void {
    if (!this.#isHalfClosed || this.#isEndCheckScheduled) return;
    this.#isEndCheckScheduled = true;
    this.#options.timers.soon(() => {
      this.#isEndCheckScheduled = false;
      this.#endIfUnused();
    });
  }

  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /**
   * Responses of at least this many bytes are fragmented if the watcher requested fragmentation.
   */
  get fragmentBytes(): number {
    return (
      this.#options.fragmentBytes ?? this.#member.settings.maxRequestBytes + FRAGMENT_OVERHEAD_BYTES
    );
  }

  /** Whether all watchers can resume elsewhere without a notification that they did not request. */
  get isResumable(): boolean {
    return [...this.#watchers.values()].every(
      (state) => state.wantsProgress || !this.#isOutdated(state),
    );
  }

  /** Advances the revisions at which the client will resume its watchers. */
  sendLastProgress(): void {
    // Some JSON clients, such as APISIX, fail on a response without events that they did not request.
    const acceptsUnrequested = !(this.#call.peer instanceof GatewayPeer);
    for (const [watchId, state] of this.#watchers) {
      if (!this.#isSynced(state) || state.resumeRevision > this.#member.store.revision) continue;
      if (state.wantsProgress || (acceptsUnrequested && this.#isOutdated(state)))
        this.respond({ watchId });
    }
  }

  #isOutdated({ watcher, resumeRevision }: StreamWatcher): boolean {
    return watcher !== null && resumeRevision < this.#member.store.compactRevision;
  }

  close(): void {
    this.#isClosed = true;
    this.#progressTimer?.cancel();
    for (const { watcher } of this.#watchers.values()) {
      if (watcher !== null) this.#member.store.watchHub.cancel(watcher);
    }
    this.#account.releaseWatchers?.(this.#watchers.size);
    this.#watchers.clear();
  }

  /** Whether a watcher may receive events. If not, the hub keeps offering them. */
  permits(id: bigint, state: StreamWatcher, watcher: Watcher): boolean {
    if (this.#permissions === null) return true;
    const { auth } = this.#member.store;
    if (state.permittedAuthRevision === auth.revision) return true;
    if (state.permittedAuthRevision === ACCESS_LOST) return false;
    const result = this.#permissions.check(watcher);
    if (result === "permitted") {
      // Disabling auth advances its revision, but enabling it does not.
      if (auth.isEnabled) state.permittedAuthRevision = auth.revision;
      return true;
    }
    if (result === "withheld") return false;
    state.permittedAuthRevision = ACCESS_LOST;
    // Closing a stream runs its callbacks, which must not happen during a delivery.
    this.#options.timers.soon(() => {
      if (this.#watchers.get(id) === state) this.#reportLoss(id, result);
    });
    return false;
  }

  #reportLoss(id: bigint, loss: AccessLoss): void {
    const error = new RequestError(loss);
    const report = lossReport(this.#call, loss, this.#watchers.size === 1);
    if (report === "fail") this.#fail(error);
    else if (report === "cancel") {
      const ids = loss === "PermissionDenied" ? [id] : [...this.#watchers.keys()];
      for (const one of ids) this.#cancel(one, cancelReasonOf(error));
      this.scheduleEndCheck();
    } else {
      this.sendLastProgress();
      this.#call.fail(GrpcStatus.Unavailable, "etcdserver: the access of this stream has changed");
      this.#end();
    }
  }

  hasCapacity(sizeBytes: number): boolean {
    return this.#call.hasCapacity?.(sizeBytes) ?? true;
  }

  admitsHistory(sizeBytes: number): boolean {
    return this.#call.admitsHistory?.(sizeBytes) ?? true;
  }

  get nowMs(): number {
    return this.#member.nowMs;
  }

  get timing(): GrpcMember["timing"] {
    return this.#member.timing;
  }

  header(revision: number): Uint8Array {
    return this.#member.headers.field(revision, this.#member.store.appliedTerm);
  }

  send(head: Uint8Array, body: Uint8Array): void {
    if (!this.#call.sendJoined(head, body) && !this.#isBlocked) {
      this.#isBlocked = true;
      this.#call.pauseReading();
    }
  }

  respond(
    response: Parameters<typeof etcdserverpb.encodeWatchResponse>[0],
    revision: number = this.#member.store.revision,
  ): void {
    const startMs = this.nowMs;
    this.send(this.header(revision), etcdserverpb.encodeWatchResponse(response));
    if (response.created || response.canceled)
      this.#member.timing.watchControl(this.nowMs - startMs);
  }

  /** Like `respond`, for a response that has only the watch ID and the encoded `flag`. */
  #confirm({ idField }: StreamWatcher, flag: Uint8Array): void {
    const startMs = this.nowMs;
    this.send(joinHead(this.header(this.#member.store.revision), idField, flag), NOTHING);
    this.#member.timing.watchControl(this.nowMs - startMs);
  }

  #request(bytes: Uint8Array): void {
    if (this.#isNew) this.#redirectIfIsolated(bytes);
    if (this.#isClosed) return;
    if (this.#early !== null) {
      if (this.#early.length < MAX_EARLY_REQUESTS) this.#early.push(bytes.slice());
      else this.#fail(new RequestError("TooManyRequests"));
      return;
    }
    if (this.#member.callers.isTokenPending(this.#call)) this.#waitForToken(bytes);
    else this.#handle(bytes);
  }

  /** Waits for the first request, because its key distinguishes a retry from another new stream. */
  #redirectIfIsolated(bytes: Uint8Array): void {
    this.#isNew = false;
    try {
      const key = etcdserverpb.decodeWatchRequest(bytes).createRequest?.key;
      if (this.#member.redirects.takes(this.#call, "watch", key)) this.#end();
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Waits for a read index. The caller can be identified only after this member has applied the
   * entry that the caller's token depends on.
   */
  #waitForToken(bytes: Uint8Array): void {
    this.#early = [bytes.slice()];
    this.#call.pauseReading();
    this.#member.afterReadIndex((error) => {
      const waiting = this.#early ?? [];
      this.#early = null;
      if (this.#isClosed) return;
      if (error !== null) {
        this.#fail(error);
        return;
      }
      for (const request of waiting) this.#handle(request);
      if (!this.#isBlocked) this.#call.resumeReading();
      this.#endIfUnused();
    });
  }

  #handle(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    try {
      const request = etcdserverpb.decodeWatchRequest(bytes);
      if (request.createRequest !== null) this.#create(request.createRequest);
      else if (request.cancelRequest !== null) this.#cancel(request.cancelRequest.watchId);
      else if (request.progressRequest !== null) this.#progress();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    failStream(this.#member, this.#call, error);
    this.#end();
  }

  /**
   * Returns the reason for denying the watch, formatted as a Go gRPC status, or null if it is
   * permitted.
   */
  #permissionDenial(request: etcdserverpb.WatchCreateRequest): string | null {
    const { callers, store } = this.#member;
    try {
      const caller = callers.of(this.#call);
      if (caller === null) return null;
      const key = request.key.length === 0 ? FIRST_KEY : request.key;
      store.auth.checkRange(caller, { key, rangeEnd: request.rangeEnd });
      if (this.#permissions !== null) this.#permissions.caller = caller;
      return null;
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      return cancelReasonOf(error);
    }
  }

  /**
   * Returns the rejection reason if the heap has no capacity for a new watcher, or null otherwise.
   * Only the new watcher is rejected, so the stream's other watchers keep working.
   */
  #memoryRejection({ key, rangeEnd }: etcdserverpb.WatchCreateRequest): string | null {
    const costBytes = HEAP_COSTS.watcher + key.length + rangeEnd.length;
    if (this.#member.heap.admits("watcher", costBytes)) return null;
    const error = new RequestError("MemoryExhausted");
    // A lock or election call must fail with this error instead of retrying its watch.
    if (this.#call instanceof InnerCall) throw error;
    return cancelReasonOf(error);
  }

  #interceptorRejection(): string | null {
    const error = this.#account.admitWatcher?.() ?? null;
    if (error !== null && this.#call instanceof InnerCall)
      throw new RequestError("TooManyRequests");
    return error === null ? null : cancelReasonOf(error);
  }

  /** Whether the client would retry a rejected watch with a new token if the stream failed. */
  get #canRenewToken(): boolean {
    const call = this.#call;
    return this.#wasAuthorized && isGoClient(call) && isRenewedToken(call.metadata("token") ?? "");
  }

  #create(request: etcdserverpb.WatchCreateRequest): void {
    this.#member.redirects.watcherAdded(this.#call, request.key);
    const cancelReason =
      request.watchId !== 0n &&
      (request.watchId === NO_WATCH_ID || this.#watchers.has(request.watchId))
        ? DUPLICATE_WATCH_ID
        : null;
    const rejection =
      this.#permissionDenial(request) ??
      watchRejection(request) ??
      cancelReason ??
      this.#memoryRejection(request) ??
      this.#interceptorRejection();
    if (rejection !== null) {
      if (isStaleTokenReason(rejection) && this.#canRenewToken) {
        // After this status, the client resumes all of its watches with a new token.
        this.#call.fail(
          GrpcStatus.Unavailable,
          "etcdserver: the auth token of this stream has expired",
        );
        this.#end();
        return;
      }
      this.respond({
        watchId: NO_WATCH_ID,
        created: true,
        canceled: true,
        cancelReason: rejection,
      });
      return;
    }
    this.#wasAuthorized = true;
    let id = request.watchId;
    if (id === 0n) {
      while (this.#watchers.has(this.#nextId)) this.#nextId++;
      id = this.#nextId++;
    }
    const state = new StreamWatcher(this, id, request);
    state.resumeRevision = request.startRevision || this.#member.store.revision;
    const { revision } = this.#member.store;
    if (request.startRevision > 0 && request.startRevision <= revision) state.historyEnd = revision;
    this.#watchers.set(id, state);
    state.watcher = this.#member.store.watchHub.watch({
      key: request.key,
      rangeEnd: request.rangeEnd,
      startRevision: request.startRevision,
      noPut: request.filters.includes(etcdserverpb.FilterType.NOPUT),
      noDelete: request.filters.includes(etcdserverpb.FilterType.NODELETE),
      prevKv: request.prevKv,
      id,
      sink: state,
    });
    this.#confirm(state, CREATED);
    if (request.startRevision !== 0) this.#member.replica.maintenance.wakeCatchUp();
    if (request.progressNotify && this.#progressTimer === null) this.#armProgress();
    if (request.startRevision > revision + 1)
      this.#checkFutureStart(id, state, request.startRevision);
  }

  #checkFutureStart(id: bigint, state: StreamWatcher, startRevision: number): void {
    cancelIfRevisionLost(this.#member, this.#options.timers, {
      startRevision,
      isActive: () => this.#watchers.get(id) === state && state.watcher !== null,
      cancel: (compactRevision) => {
        const watcher = state.watcher!;
        this.#member.store.watchHub.cancel(watcher);
        state.compacted(watcher, compactRevision);
      },
    });
  }

  #cancel(id: bigint, cancelReason = ""): void {
    const state = this.#watchers.get(id);
    if (state === undefined) return;
    if (state.watcher !== null) this.#member.store.watchHub.cancel(state.watcher);
    this.#watchers.delete(id);
    this.#account.releaseWatchers?.(1);
    if (cancelReason === "") this.#confirm(state, CANCELED);
    else this.respond({ watchId: id, canceled: true, cancelReason });
  }

  /** Sends one progress response for the whole stream, but only if every watcher is synced. */
  #progress(): void {
    if (this.#isBlocked || this.#watchers.size === 0) return;
    for (const state of this.#watchers.values()) if (!this.#isSynced(state)) return;
    this.respond({ watchId: NO_WATCH_ID });
  }

  #isSynced({ watcher }: StreamWatcher): boolean {
    return watcher !== null && this.#member.store.watchHub.isSynced(watcher);
  }

  #armProgress(): void {
    const interval = this.#options.progressNotifyIntervalMs;
    const delay = interval + (interval / 10) * this.#options.jitter();
    const tick = (): void => {
      this.#progressTimer = this.#options.timers.after(delay, tick);
      const startMs = this.nowMs;
      for (const [watchId, state] of this.#watchers) {
        if (!state.wantsProgress) continue;
        if (state.isIdle && !this.#isBlocked && this.#isSynced(state)) this.respond({ watchId });
        state.isIdle = true;
      }
      this.#member.timing.watchProgress(this.nowMs - startMs);
    };
    this.#progressTimer = this.#options.timers.after(delay, tick);
  }
}

/** Represents one watch ID on a stream, and receives the events of the corresponding watcher. */
class StreamWatcher implements WatchSink {
  /**
   * The hub's watcher, or null if the hub dropped it because of a compaction. The watch ID stays in
   * use until the client cancels the watch.
   */
  watcher: Watcher | null = null;
  /** The last auth revision at which the watcher was permitted, or ACCESS_LOST. */
  permittedAuthRevision = 0;
  readonly wantsProgress: boolean;
  /** True if no event has been delivered since the last progress tick. */
  isIdle = true;
  /** The revision at which Go's client would resume, unless it has received progress since. */
  resumeRevision = 0;
  /** The revision at which the watcher was created, until it has received that far. Otherwise 0. */
  historyEnd = 0;
  readonly #stream: WatchStream;
  readonly #id: bigint;
  /**
   * The encoded watch ID (response field 2), one character per byte. Empty for ID 0. A Uint8Array
   * would take a quarter of the watcher's heap.
   */
  readonly idField: string;
  readonly #mayFragment: boolean;

  constructor(stream: WatchStream, id: bigint, request: etcdserverpb.WatchCreateRequest) {
    this.#stream = stream;
    this.#id = id;
    this.idField = encodeIdField(id);
    this.#mayFragment = request.fragment;
    this.wantsProgress = request.progressNotify;
  }

  get isFull(): boolean {
    return this.#stream.isBlocked;
  }

  deliver(watcher: Watcher, batch: WatchBatch): boolean {
    const stream = this.#stream;
    if (!stream.permits(this.#id, this, watcher)) return false;
    if (stream.isBlocked || !stream.hasCapacity(batch.events.length)) return false;
    if (this.historyEnd > 0) {
      // The first batch that reaches past the history may still start in it.
      if (!stream.admitsHistory(batch.events.length)) return false;
      if (batch.revision >= this.historyEnd) this.historyEnd = 0;
    }
    this.isIdle = false;
    this.resumeRevision = batch.revision + 1;
    const startMs = stream.timing.samplesWatchEvents() ? stream.nowMs : null;
    if (batch.parts === undefined) this.#send(batch);
    else for (const part of batch.parts) this.#send(part);
    if (startMs !== null) stream.timing.watchEvents(batch.eventsCount, stream.nowMs - startMs);
    return true;
  }

  #send(batch: WatchBatch): void {
    const stream = this.#stream;
    const header = stream.header(batch.headerRevision);
    const chunks = this.#mayFragment
      ? fragmentEvents({
          events: batch.events,
          eventsCount: batch.eventsCount,
          overheadBytes: header.length + this.idField.length,
          thresholdBytes: stream.fragmentBytes,
        })
      : null;
    if (chunks === null) {
      stream.send(joinHead(header, this.idField, NOTHING), batch.events);
      return;
    }
    const last = chunks.length - 1;
    for (let i = 0; i <= last; i++) {
      stream.send(joinHead(header, this.idField, i < last ? FRAGMENT : NOTHING), chunks[i]!);
    }
  }

  compacted(_watcher: Watcher, compactRevision: number): void {
    this.watcher = null;
    this.#stream.respond({ watchId: this.#id, canceled: true, compactRevision }, 0);
    this.#stream.scheduleEndCheck();
  }
}

/** Formats an error as Go formats a gRPC status. */
function cancelReasonOf(error: Pick<RequestError, "status" | "message">): string {
  return `rpc error: code = ${grpcStatusName(error.status)} desc = ${error.message}`;
}

const NOTHING = new Uint8Array(0);
/** The encoded flags `created`, `canceled` and `fragment` (fields 3, 4 and 7), set to true. */
const CREATED = new Uint8Array([0x18, 1]);
const CANCELED = new Uint8Array([0x20, 1]);
const FRAGMENT = new Uint8Array([0x38, 1]);

/** Reused, because passing a new array to native code moves it off the heap. */
const idWriter = new Writer(HEAD_BYTES_MAX);

function encodeIdField(id: bigint): string {
  if (id === 0n) return "";
  idWriter.position = 0;
  idWriter.byte(0x10);
  idWriter.bigInt(id);
  return bytesToLatin1(idWriter.buffer, 0, idWriter.position);
}

const scratch = new Uint8Array(HEAD_BYTES_MAX);
/** A view of `scratch` for each length, because creating one costs more than the copy. */
const scratchViews = Array.from({ length: HEAD_BYTES_MAX + 1 }, (_, n) => scratch.subarray(0, n));

/** Concatenates the parts. The result is valid until the next call. */
function joinHead(header: Uint8Array, id: string, flag: Uint8Array): Uint8Array {
  if (id.length === 0 && flag.length === 0) return header;
  let length = header.length;
  scratch.set(header);
  for (let i = 0; i < id.length; i++) scratch[length++] = id.charCodeAt(i);
  if (flag.length > 0) scratch.set(flag, length);
  return scratchViews[length + flag.length]!;
}
