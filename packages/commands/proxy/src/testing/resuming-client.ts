/** A watch client for the seeded watch test, which resumes its watches as Go's client does. */

import type { GrpcRoutes } from "@kvorum/http2";
import { type Init, isStaleTokenReason, type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { RecordedCall } from "@kvorum/testkit/memory-member";
import { WATCH } from "./replayed-cluster.ts";

/** What a client has received for one watch, over all of its streams. */
export class ClientWatch {
  readonly request: Init<pb.WatchCreateRequest>;
  readonly events: mvccpb.Event[] = [];
  /** The revision of the first `created` response. */
  createdRevision: number | null = null;
  /** The response with which the server rejected or canceled the watch. */
  cancellation: pb.WatchResponse | null = null;
  /** The start revision for the next stream. */
  nextRevision: number;

  constructor(request: Init<pb.WatchCreateRequest>) {
    this.request = request;
    this.nextRevision = request.startRevision ?? 0;
  }

  receive(response: pb.WatchResponse): void {
    const revision = response.header?.revision ?? 0;
    if (response.canceled) this.cancellation = response;
    else if (response.created) {
      this.createdRevision ??= revision;
      this.nextRevision ||= revision;
    } else {
      this.events.push(...response.events);
      this.nextRevision = (response.events.at(-1)?.kv?.modRevision ?? revision) + 1;
    }
  }
}

export const OUTPUT_BUFFER_BYTES = 4096;

/** A call whose output buffer is full while the client is paused, or has too many unread bytes. */
export class PausableCall extends RecordedCall {
  isPaused = false;
  maxUnreadBytes = Infinity;
  drain = (): void => {};

  get isFull(): boolean {
    const unreadBytes = this.messages.reduce((sum, { length }) => sum + length, 0);
    return this.isPaused || unreadBytes > this.maxUnreadBytes;
  }

  override sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    return super.sendJoined(head, body) && !this.isFull;
  }

  override onDrain(callback = (): void => {}): void {
    this.drain = callback;
  }
}

export interface WatchServer {
  readonly routes: GrpcRoutes;
  readonly metadata: Readonly<Record<string, string>>;
}

export class ResumingClient {
  readonly #server: () => WatchServer;
  readonly #watches = new Set<ClientWatch>();
  #call!: PausableCall;
  #pending: ClientWatch[] = [];
  #byId = new Map<bigint, ClientWatch>();

  /** @param server - called for each new stream */
  constructor(server: () => WatchServer) {
    this.#server = server;
    this.#open();
  }

  watch(request: Init<pb.WatchCreateRequest>): ClientWatch {
    const watch = new ClientWatch(request);
    this.#watches.add(watch);
    if (this.#call.isOpen) this.#create(watch);
    return watch;
  }

  /** Returns false if the watch has no ID on the current stream. */
  cancel(watch: ClientWatch): boolean {
    const [watchId] = [...this.#byId].find(([, one]) => one === watch) ?? [];
    if (watchId === undefined) return false;
    this.#byId.delete(watchId);
    this.#watches.delete(watch);
    this.#send({ cancelRequest: { watchId } });
    return true;
  }

  requestProgress(): void {
    this.#send({ progressRequest: {} });
  }

  setPaused(isPaused: boolean): void {
    this.#call.isPaused = isPaused;
    if (!isPaused && this.#call.isOpen) this.#call.drain();
  }

  /** Drops the stream with its unread responses, and resumes the watches on a new one. */
  reconnect(): void {
    this.#call.end();
    this.#call.cancel();
    this.#open();
  }

  /** Reads the responses that have arrived. */
  read(): void {
    if (this.#call.isPaused) return;
    const wasFull = this.#call.isFull;
    for (const message of this.#call.messages.splice(0)) {
      const response = pb.decodeWatchResponse(message);
      if (isStaleTokenReason(response.cancelReason)) {
        this.#call.end();
        break;
      }
      this.#dispatch(response);
    }
    if (!this.#call.isOpen) this.reconnect();
    else if (wasFull) this.#call.drain();
  }

  #dispatch(response: pb.WatchResponse): void {
    const { created, canceled, watchId } = response;
    if (!created && watchId < 0n) {
      for (const watch of this.#byId.values()) watch.receive(response);
      return;
    }
    const watch = created ? this.#pending.shift() : this.#byId.get(watchId);
    if (watch === undefined) return;
    watch.receive(response);
    if (canceled) {
      this.#watches.delete(watch);
      this.#byId.delete(watchId);
    } else this.#byId.set(watchId, watch);
  }

  #open(): void {
    const { routes, metadata } = this.#server();
    this.#call = new PausableCall(WATCH, { metadata });
    this.#call.maxUnreadBytes = OUTPUT_BUFFER_BYTES;
    this.#pending = [];
    this.#byId = new Map();
    routes.find(WATCH)!.bidiStreamHandler!(this.#call);
    for (const watch of this.#watches) this.#create(watch);
  }

  #create(watch: ClientWatch): void {
    this.#pending.push(watch);
    this.#send({ createRequest: { ...watch.request, startRevision: watch.nextRevision } });
  }

  #send(request: Init<pb.WatchRequest>): void {
    if (this.#call.isOpen) this.#call.deliver(pb.encodeWatchRequest(request));
  }
}
