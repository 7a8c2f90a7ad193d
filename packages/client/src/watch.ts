/**
 * Watches over one stream. Each watch sees every event once, in revision order, across broken
 * connections: when the stream breaks, all watches are created again right after the last revision
 * that they have seen. Responses wait in a bounded queue; when one queue is full, the stream is
 * not read, so a slow consumer slows its own stream and loses nothing.
 *
 * A watch ends when the server cancels it (the last response has `canceled`), when its consumer
 * stops, or when the stream fails for good (iteration throws). docs/spec/api.md 4 and 10.4.
 *
 * Servers are asked to split large responses; the parts are put together again here, so that a watch
 * sees each revision whole.
 *
 * Servers are also asked to say from time to time how far a quiet watch has come: a watch that began
 * again after its own last event would need history that may be compacted by then. Whoever did not ask
 * for these notifications does not see them.
 */

import { assert } from "@kvorum/base";
import { errorTable, type etcdserverpb, GrpcStatus, type Init } from "@kvorum/proto";
import type { Client, MemberStream } from "./client.ts";
import { ClientError, errorFromStatus } from "./errors.ts";
import {
  MAX_WATCH_QUEUE,
  MAX_WATCH_REFUSALS,
  STREAM_RETRY_PAUSE_MS,
  VERSION_TIMEOUT_MS,
} from "./limits.ts";
import { maintenance, watchMethod } from "./methods.ts";
import { pause } from "./pause.ts";
import { tellsProgressInOrder } from "./progress-order.ts";

export type WatchResponse = etcdserverpb.WatchResponse;
export type WatchRequest = Init<Omit<etcdserverpb.WatchCreateRequest, "watchId" | "fragment">>;

type WireStream = MemberStream<etcdserverpb.WatchRequest, WatchResponse>;

/** One watch: iterate it once. Leaving the loop cancels it. */
export interface Watch extends AsyncIterable<WatchResponse> {
  cancel(): void;
}

export interface WatchConnectionOptions {
  /**
   * A member that has lost its leader ends the stream. The watches end with it, unless they wait for
   * a leader: then they go on at the next member that has one.
   */
  readonly requireLeader: boolean;
  /** True: as long as it takes; a number: so many milliseconds. */
  readonly waitsForLeader?: boolean | number;
  /** As in CallOptions. */
  readonly token?: string;
  /** Watches also yield the response that says that they were created, again after a break. */
  readonly yieldsCreation?: boolean;
  /**
   * Find out whether the member's answers to requestProgress() can be relied on: these then bear the
   * number of their watch, as notifications do, and the others -1.
   */
  readonly checksProgress?: boolean;
}

export class WatchConnection {
  readonly #client: Client;
  readonly #options: WatchConnectionOptions;
  readonly #watches = new Set<WatchState>();
  #stream: WireStream | null = null;
  /** Ends the stream, or the wait for one. */
  #stop = new AbortController();
  /** Created on the current stream, answer outstanding, in the order of the requests. */
  #pending: WatchState[] = [];
  #byId = new Map<bigint, WatchState>();
  /** Whether the member of the current stream tells its progress in order; null: not known. */
  #isProgressSure: boolean | null = null;
  #isRunning = false;
  #isClosed = false;
  /** When members began to say that they have no leader. */
  #leaderlessSinceMs: number | null = null;

  constructor(client: Client, options: WatchConnectionOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Starts a watch; the request leaves at once if a stream is open, else with the next one. */
  watch(request: WatchRequest): Watch {
    assert(!this.#isClosed, "watch on a closed connection");
    const state = new WatchState(request, () => this.#cancel(state));
    this.#watches.add(state);
    if (this.#stream !== null) this.#create(this.#stream, state);
    if (!this.#isRunning) {
      this.#isRunning = true;
      void this.#run();
    }
    return state;
  }

  /**
   * Asks the server to confirm how far every watch of this connection has come. Each watch then
   * gets a response without events; the server drops the question while one of them lags. Old servers
   * name a revision that events may still come from: see `checksProgress`.
   */
  requestProgress(): void {
    if (this.#stream === null) this.#progressWanted = true;
    else void this.#askProgress(this.#stream);
  }
  #progressWanted = false;

  async #askProgress(stream: WireStream): Promise<void> {
    if (this.#options.checksProgress === true && this.#isProgressSure === null) {
      const isSure = await hasProgressInOrder(stream);
      if (this.#stream !== stream) return;
      this.#isProgressSure = isSure;
    }
    stream.send({ progressRequest: {} });
  }

  /** Ends all watches. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#endStream();
    for (const state of [...this.#watches]) state.end(null);
    this.#watches.clear();
  }

  async #run(): Promise<void> {
    while (this.#watches.size > 0 && !this.#isClosed) {
      const { signal } = (this.#stop = new AbortController());
      try {
        await this.#serve(signal);
      } catch (error) {
        if (
          !signal.aborted &&
          !isTemporary(error) &&
          !this.#mayLeaderCome(error) &&
          !this.#client.renewsIdentity(error)
        ) {
          for (const state of [...this.#watches]) state.end(error);
          this.#watches.clear();
          break;
        }
      }
      this.#stream = null;
      // Watches that came after the end of a stream that nobody needed have nothing to wait for.
      if (this.#watches.size > 0 && !this.#isClosed && !signal.aborted)
        await pause(STREAM_RETRY_PAUSE_MS, this.#client.closing, this.#client.timers);
    }
    this.#stream = null;
    this.#isRunning = false;
  }

  /** One stream, from opening to its end. */
  async #serve(signal: AbortSignal): Promise<void> {
    const stream = await this.#client.stream(watchMethod, {
      timeoutMs: null,
      signal,
      isResumable: true,
      requireLeader: this.#options.requireLeader,
      ...(this.#options.token === undefined ? {} : { token: this.#options.token }),
    });
    if (signal.aborted) {
      stream.cancel();
      return;
    }
    this.#stream = stream;
    this.#pending = [];
    this.#byId = new Map();
    this.#isProgressSure = null;
    for (const state of this.#watches) this.#create(stream, state);
    if (this.#progressWanted) {
      this.#progressWanted = false;
      void this.#askProgress(stream);
    }
    try {
      for await (const response of stream) {
        await this.#dispatch(response);
        if (this.#watches.size === 0) this.#endStream();
        if (signal.aborted) break;
      }
    } finally {
      stream.cancel();
    }
  }

  /** For a stream that nobody needs. A watch that begins from now on gets another one. */
  #endStream(): void {
    this.#stream = null;
    this.#stop.abort();
  }

  #create(stream: WireStream, state: WatchState): void {
    state.id = null;
    this.#pending.push(state);
    state.dropParts();
    const { request, nextRevision: startRevision } = state;
    stream.send({
      createRequest: { ...request, startRevision, fragment: true, progressNotify: true },
    });
  }

  async #dispatch(response: WatchResponse): Promise<void> {
    this.#leaderlessSinceMs = null;
    if (response.created) {
      const state = this.#pending.shift();
      if (state === undefined) return;
      if (response.canceled || response.watchId < 0n) {
        this.#checkIdentity(state, response);
        this.#finish(state, { ...response, canceled: true });
        return;
      }
      state.id = response.watchId;
      this.#byId.set(response.watchId, state);
      if (state.isDone) this.#cancel(state);
      else state.created(response, this.#options.yieldsCreation === true);
      return;
    }
    if (response.watchId < 0n) {
      // The answer to requestProgress(), for all watches.
      for (const [watchId, state] of this.#byId) {
        await state.deliver(this.#isProgressSure === true ? { ...response, watchId } : response);
      }
      return;
    }
    const state = this.#byId.get(response.watchId);
    if (state === undefined || state.isDone) return;
    if (response.canceled) {
      this.#byId.delete(response.watchId);
      this.#finish(state, response);
      return;
    }
    if (response.events.length > 0) await state.deliver(response);
    else await state.notified(response);
  }

  #finish(state: WatchState, response: WatchResponse): void {
    state.last(response);
    this.#watches.delete(state);
  }

  #cancel(state: WatchState): void {
    this.#watches.delete(state);
    if (state.id !== null && this.#byId.delete(state.id)) {
      this.#stream?.send({ cancelRequest: { watchId: state.id } });
    }
    if (this.#watches.size === 0) this.#endStream();
  }

  /**
   * A watch is refused in an answer of its own, for reasons that a new token may cure: then all go on with
   * that. Else this one has ended, and the others that the server still serves are left alone.
   */
  #checkIdentity(state: WatchState, { cancelReason }: WatchResponse): void {
    const refusal = identityErrors.find((error) => cancelReason.endsWith(error.description));
    if (refusal === undefined || state.refusalsCount >= MAX_WATCH_REFUSALS) return;
    if (!this.#client.renewsIdentity(refusal)) return;
    state.refusalsCount++;
    throw refusal;
  }

  #mayLeaderCome(error: unknown): boolean {
    if (!(error instanceof ClientError) || error.code !== "NoLeader") return false;
    const { waitsForLeader = false } = this.#options;
    if (typeof waitsForLeader === "boolean") return waitsForLeader;
    const nowMs = this.#client.clock.monotonicMs();
    this.#leaderlessSinceMs ??= nowMs;
    return nowMs - this.#leaderlessSinceMs < waitsForLeader;
  }
}

class WatchState implements Watch {
  readonly request: WatchRequest;
  /** The server's number on the current stream; null before its answer. */
  id: bigint | null = null;
  /** Where the next stream has to begin; zero: with what comes after creation. */
  nextRevision: number;
  isDone = false;
  /** How often in a row it was refused for its caller. */
  refusalsCount = 0;
  readonly #onCancel: () => void;
  #queue: WatchResponse[] = [];
  #parts: WatchResponse[] = [];
  #failure: unknown = null;
  /** The consumer, when it waits for a response. */
  #wakeConsumer: (() => void) | null = null;
  /** The reader of the stream, when it waits for room. */
  #wakeReader: (() => void) | null = null;

  constructor(request: WatchRequest, onCancel: () => void) {
    this.request = request;
    this.nextRevision = request.startRevision ?? 0;
    this.#onCancel = onCancel;
  }

  created(response: WatchResponse, isYielded: boolean): void {
    this.refusalsCount = 0;
    if (this.nextRevision === 0) this.nextRevision = (response.header?.revision ?? 0) + 1;
    if (isYielded) this.#push(response);
  }

  /** Parts of a split response that came on a stream that has ended. */
  dropParts(): void {
    this.#parts = [];
  }

  async deliver(part: WatchResponse): Promise<void> {
    if (part.fragment) {
      this.#parts.push(part);
      return;
    }
    const events = [...this.#parts, part].flatMap((one) => one.events);
    const response = this.#parts.length === 0 ? part : { ...part, events };
    this.#parts = [];
    while (this.#queue.length >= MAX_WATCH_QUEUE && !this.isDone) {
      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve;
      });
    }
    if (this.isDone) return;
    const revision =
      response.events.length > 0
        ? (response.events[response.events.length - 1]!.kv?.modRevision ?? 0)
        : (response.header?.revision ?? 0);
    // Others may have been answered before all was sent: no place to resume from.
    if (response.watchId >= 0n) this.#hasSeen(revision);
    this.#push(response);
  }

  #hasSeen(revision: number): void {
    if (revision + 1 > this.nextRevision) this.nextRevision = revision + 1;
  }

  /** All events up to the response's revision came before it. */
  async notified(response: WatchResponse): Promise<void> {
    // Only a whole response shows how far the watch is.
    if (this.#parts.length > 0) return;
    if (this.request.progressNotify) await this.deliver(response);
    else this.#hasSeen(response.header?.revision ?? 0);
  }

  /** Delivers the response that ends the watch; never waits, as nothing follows it. */
  last(response: WatchResponse): void {
    if (this.isDone) return;
    this.#push(response);
    this.end(null);
  }

  end(failure: unknown): void {
    if (this.isDone) return;
    this.isDone = true;
    this.#failure = failure;
    this.#wake();
  }

  cancel(): void {
    if (this.isDone) return;
    this.#queue = [];
    this.end(null);
    this.#onCancel();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<WatchResponse> {
    try {
      for (;;) {
        const response = this.#queue.shift();
        if (response !== undefined) {
          this.#wakeReader?.();
          this.#wakeReader = null;
          yield response;
          continue;
        }
        if (this.isDone) {
          if (this.#failure !== null) throw this.#failure;
          return;
        }
        await new Promise<void>((resolve) => {
          this.#wakeConsumer = resolve;
        });
      }
    } finally {
      this.cancel();
    }
  }

  #push(response: WatchResponse): void {
    this.#queue.push(response);
    this.#wakeConsumer?.();
    this.#wakeConsumer = null;
  }

  #wake(): void {
    this.#wakeConsumer?.();
    this.#wakeConsumer = null;
    this.#wakeReader?.();
    this.#wakeReader = null;
  }
}

/** Null: the member did not say. */
async function hasProgressInOrder(stream: WireStream): Promise<boolean | null> {
  try {
    const { version } = await stream.ask(maintenance.status, {}, VERSION_TIMEOUT_MS);
    return tellsProgressInOrder(version);
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    // Only releases that tell it in order keep their status from users without the role root.
    return error.description.endsWith("permission denied") ? true : null;
  }
}

const identityErrors = (["InvalidAuthToken", "AuthOldRevision"] as const).map((code) => {
  const { status, text } = errorTable[code];
  return errorFromStatus({ status, description: text, isSent: true });
});

/** Whether a stream that ended so is worth opening again. */
export function isTemporary(error: unknown): boolean {
  if (!(error instanceof ClientError)) return false;
  if (error.code === "NoLeader" || error.code === "ClientClosed") return false;
  // A member that has restarted is asked for many tokens at once, and refuses some.
  if (error.code === "TooManyRequests") return true;
  return error.status === GrpcStatus.Unavailable || error.status === GrpcStatus.Internal;
}
