/**
 * An in-memory fake etcd that implements the client's channel interface, with no sockets or delays
 * and with injectable failures. It supports the calls that leases and recipes need. Leases expire
 * only when a test calls `endLease`.
 */

import { bytesToLatin1, SeededRandom } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { type ErrorCode, errorTable } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import * as mvccpb from "@kvorum/proto/mvccpb";
import {
  CallFailure,
  type CallMetadata,
  type Channel,
  Client,
  type ClientOptions,
  type Credentials,
} from "@kvorum/transport";
import { textCodec } from "../codecs.ts";
import { KeySpace } from "../keys.ts";
import { Store } from "../store.ts";
import { SmallStream } from "./small-stream.ts";

export class SmallEtcd {
  readonly time = new FakeTime();
  /** The method name of each call received, such as `Txn`, in order. */
  readonly calls: string[] = [];
  /** The time to live of each lease in seconds. */
  readonly leases = new Map<bigint, number>();
  /** Runs before each call. Throw from it to fail the call with that error. */
  onCall: (method: string, metadata: CallMetadata) => void = () => {};
  /** Endpoints that accept calls and never respond. */
  readonly silent = new Set<string>();
  /**
   * The version that the members report. Members before 3.5.8 respond to progress requests
   * immediately.
   */
  version = "3.7.1";
  /** While non-null, watch events are queued here instead of delivered, as on a busy member. */
  heldEvents: (() => void)[] | null = null;
  /** While non-null, new watches are rejected with this reason. */
  watchRejection: string | null = null;
  /** Runs after a call was executed. Throw from it to simulate a lost response. */
  onResponse: (method: string) => void = () => {};
  #revision = 1;
  #compactRevision = 0;
  #entries: mvccpb.KeyValue[] = [];
  readonly #history: mvccpb.Event[] = [];
  /** The events written by the transaction in progress. */
  #transaction: mvccpb.Event[] | null = null;
  readonly #watches = new Map<SmallStream, pb.WatchCreateRequest>();

  /** Returns a Store connected to this fake, and its underlying client. */
  connect(
    credentials: Credentials | null = null,
    options: Partial<ClientOptions> = {},
  ): { store: Store; client: Client } {
    const ports = { clock: this.time, timers: this.time };
    const client = new Client({
      ...ports,
      credentials,
      endpoints: ["a:1"],
      random: new SeededRandom(1),
      connect: ({ text }) => Promise.resolve(this.#channel(text)),
      ...options,
    });
    return {
      client,
      store: new Store({ client, ports }, new KeySpace(), textCodec),
    };
  }

  #channel(endpoint: string): Channel {
    const streams = new Set<SmallStream>();
    return {
      localAddress: "",
      isOpen: true,
      receivedCount: 0,
      closed: new Promise(() => {}),
      close: () => {
        const failure = new CallFailure({ status: 14, message: "closed", isSent: true });
        for (const stream of streams) stream.end(failure);
      },
      unary: async (path, request, { metadata, timeoutMs, signal }) => {
        if (this.silent.has(endpoint)) throw await this.#silence(timeoutMs, signal);
        const response = this.#respond(path, request, metadata);
        this.onResponse(methodOf(path));
        return response;
      },
      stream: (path, { metadata, timeoutMs }) => {
        const isSilent = this.silent.has(endpoint);
        const stream = isSilent ? new SmallStream() : this.#stream(path, metadata);
        streams.add(stream);
        if (!isSilent) return stream;
        void this.#silence(timeoutMs, null).then((failure) => stream.end(failure));
        return stream;
      },
    };
  }

  /**
   * Resolves with the failure of a call that gets no response, once it times out or is canceled.
   */
  #silence(timeoutMs: number | null, signal: AbortSignal | null): Promise<CallFailure> {
    return new Promise((resolve) => {
      const end = (status: number, message: string): void =>
        resolve(new CallFailure({ status, message, isSent: true }));
      if (timeoutMs !== null) this.time.after(timeoutMs, () => end(4, "request timed out"));
      signal?.addEventListener("abort", () => end(1, "canceled"), { once: true });
    });
  }

  get keys(): readonly string[] {
    return this.#entries.map(({ key }) => bytesToLatin1(key));
  }

  /** Expires a lease and deletes its keys. */
  endLease(id: bigint): void {
    this.leases.delete(id);
    const keys = this.#entries.filter(({ lease }) => lease === id);
    if (keys.length > 0) this.#write(() => keys.map((entry) => this.#remove(entry)));
  }

  /**
   * Advances the revision and compacts up to it, so that a watch resuming from the previous
   * revision fails.
   */
  compact(): void {
    this.#revision += 2;
    this.#compactRevision = this.#revision;
  }

  /** Fails all watch streams with a temporary error. */
  interruptWatches(): void {
    const failure = new CallFailure({ status: 14, message: "restarting", isSent: true });
    for (const stream of this.#watches.keys()) stream.end(failure);
  }

  /** Returns a function that restores the current keys and revision, and interrupts all watches. */
  backUp(): () => void {
    const [revision, entries] = [this.#revision, [...this.#entries]];
    return () => {
      this.interruptWatches();
      this.#revision = this.#compactRevision = revision;
      this.#entries = [...entries];
      this.#history.length = 0;
    };
  }

  #begin(path: string, metadata: CallMetadata): string {
    const method = methodOf(path);
    this.calls.push(method);
    this.onCall(method, metadata);
    return method;
  }

  #respond(path: string, bytes: Uint8Array, metadata: CallMetadata): Uint8Array {
    const method = this.#begin(path, metadata);
    const header = (): { revision: number } => ({ revision: this.#revision });
    switch (method) {
      case "Range":
        return pb.encodeRangeResponse({
          ...this.#range(pb.decodeRangeRequest(bytes)),
          header: header(),
        });
      case "Put":
        this.#write(() => [this.#put(pb.decodePutRequest(bytes))]);
        return pb.encodePutResponse({ header: header() });
      case "DeleteRange": {
        const deleted = this.#delete(pb.decodeDeleteRangeRequest(bytes));
        return pb.encodeDeleteRangeResponse({ deleted, header: header() });
      }
      case "Txn": {
        const response = this.#together(() => this.#txn(pb.decodeTxnRequest(bytes)));
        return pb.encodeTxnResponse({ ...response, header: header() });
      }
      case "LeaseGrant": {
        const { ID, TTL } = pb.decodeLeaseGrantRequest(bytes);
        if (this.leases.has(ID)) throw rejection("LeaseExist");
        this.leases.set(ID, TTL);
        return pb.encodeLeaseGrantResponse({ ID, TTL });
      }
      case "LeaseRevoke": {
        const { ID } = pb.decodeLeaseRevokeRequest(bytes);
        if (!this.leases.has(ID)) throw rejection("LeaseNotFound");
        this.endLease(ID);
        return pb.encodeLeaseRevokeResponse({});
      }
      case "LeaseTimeToLive": {
        const { ID } = pb.decodeLeaseTimeToLiveRequest(bytes);
        return pb.encodeLeaseTimeToLiveResponse({ ID, grantedTTL: this.leases.get(ID) ?? 0 });
      }
      case "Status":
        return pb.encodeStatusResponse({ version: this.version });
      case "Authenticate":
        return pb.encodeAuthenticateResponse({ token: `token ${this.calls.length}` });
      case "Admission":
        throw new CallFailure({ status: 12, message: "unknown service", isSent: true });
      default:
        throw new Error(`${path} is not part of this store`);
    }
  }

  #stream(path: string, metadata: CallMetadata): SmallStream {
    const stream = new SmallStream();
    let method: string;
    try {
      method = this.#begin(path, metadata);
    } catch (error) {
      stream.end(error);
      return stream;
    }
    stream.onSent = (bytes) => {
      if (method === "Watch") this.#watch(stream, pb.decodeWatchRequest(bytes));
      else {
        const { ID } = pb.decodeLeaseKeepAliveRequest(bytes);
        stream.deliver(pb.encodeLeaseKeepAliveResponse({ ID, TTL: this.leases.get(ID) ?? 0 }));
      }
    };
    stream.onEnd = () => this.#watches.delete(stream);
    return stream;
  }

  /** Handles a watch request. Supports one watch per stream. */
  #watch(stream: SmallStream, message: pb.WatchRequest): void {
    const { createRequest: request, progressRequest } = message;
    const header = { revision: this.#revision };
    if (progressRequest !== null) {
      stream.deliver(pb.encodeWatchResponse({ watchId: -1n, header }));
    }
    if (request === null) return;
    if (this.watchRejection !== null) {
      const rejected = { created: true, canceled: true, cancelReason: this.watchRejection };
      stream.deliver(pb.encodeWatchResponse({ ...rejected, watchId: -1n, header }));
      return;
    }
    stream.deliver(pb.encodeWatchResponse({ created: true, header }));
    if (request.startRevision > 0 && request.startRevision < this.#compactRevision) {
      const compactRevision = this.#compactRevision;
      stream.deliver(pb.encodeWatchResponse({ canceled: true, compactRevision, header }));
      return;
    }
    this.#watches.set(stream, request);
    const { startRevision: from } = request;
    if (from > 0)
      this.#tell(
        stream,
        this.#history.filter(({ kv }) => kv!.modRevision >= from),
      );
  }

  #tell(stream: SmallStream, all: readonly mvccpb.Event[]): void {
    const request = this.#watches.get(stream)!;
    const { PUT } = mvccpb.EventType;
    const events = all.filter(({ type, kv }) => {
      const filter = type === PUT ? pb.FilterType.NOPUT : pb.FilterType.NODELETE;
      return isWithin(kv!.key, request) && !request.filters.includes(filter);
    });
    const header = { revision: this.#revision };
    if (events.length === 0) return;
    const deliver = (): void => stream.deliver(pb.encodeWatchResponse({ events, header }));
    if (this.heldEvents === null) deliver();
    else this.heldEvents.push(deliver);
  }

  #txn({ compare, success, failure }: pb.TxnRequest): Parameters<typeof pb.encodeTxnResponse>[0] {
    const succeeded = compare.every((one) => this.#holds(one));
    return {
      succeeded,
      responses: (succeeded ? success : failure).map((one) => this.#operate(one)),
    };
  }

  #operate(operation: pb.RequestOp): Parameters<typeof pb.encodeResponseOp>[0] {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestTxn !== null) return { responseTxn: this.#txn(requestTxn) };
    if (requestRange !== null) return { responseRange: this.#range(requestRange) };
    if (requestPut !== null) {
      this.#write(() => [this.#put(requestPut)]);
      return { responsePut: {} };
    }
    return { responseDeleteRange: { deleted: this.#delete(requestDeleteRange!) } };
  }

  #range(request: pb.RangeRequest): { kvs: mvccpb.KeyValue[]; count: number; more: boolean } {
    const { limit, sortOrder, sortTarget } = request;
    const { minCreateRevision: min, maxCreateRevision: max } = request;
    const found = this.#entries.filter(({ key }) => isWithin(key, request));
    const kvs = found.filter(
      ({ createRevision }) => createRevision >= min && (max === 0 || createRevision <= max),
    );
    if (sortTarget === pb.SortTarget.CREATE) {
      kvs.sort((a, b) => a.createRevision - b.createRevision);
      if (sortOrder === pb.SortOrder.DESCEND) kvs.reverse();
    }
    const more = limit > 0 && kvs.length > limit;
    return { kvs: more ? kvs.slice(0, limit) : kvs, count: found.length, more };
  }

  /** Checks only the first key of a range, and compares values and leases only for equality. */
  #holds({ key, rangeEnd, target, result, ...than }: pb.Compare): boolean {
    const [entry] = this.#range(
      pb.decodeRangeRequest(pb.encodeRangeRequest({ key, rangeEnd })),
    ).kvs;
    if (target === pb.CompareTarget.VALUE)
      return entry !== undefined && bytesToLatin1(entry.value) === bytesToLatin1(than.value!);
    if (target === pb.CompareTarget.LEASE) return (entry?.lease ?? 0n) === than.lease;
    const [is, wanted] =
      target === pb.CompareTarget.CREATE
        ? [entry?.createRevision, than.createRevision]
        : target === pb.CompareTarget.MOD
          ? [entry?.modRevision, than.modRevision]
          : [entry?.version, than.version];
    const difference = (is ?? 0) - Number(wanted);
    if (result === pb.CompareResult.LESS) return difference < 0;
    return result === pb.CompareResult.GREATER ? difference > 0 : difference === 0;
  }

  /**
   * Runs `work` as a transaction: its writes share one revision and are delivered to watchers
   * together.
   */
  #together<Result>(work: () => Result): Result {
    const events: mvccpb.Event[] = [];
    this.#transaction = events;
    try {
      return work();
    } finally {
      this.#transaction = null;
      if (events.length > 0) this.#publish(events);
    }
  }

  #write(change: () => mvccpb.Event[]): void {
    const transaction = this.#transaction;
    if (transaction === null || transaction.length === 0) this.#revision++;
    const events = change();
    if (transaction === null) this.#publish(events);
    else transaction.push(...events);
  }

  #publish(events: readonly mvccpb.Event[]): void {
    this.#history.push(...events);
    for (const stream of this.#watches.keys()) this.#tell(stream, events);
  }

  #put({ key, value, lease }: pb.PutRequest): mvccpb.Event {
    if (lease !== 0n && !this.leases.has(lease)) throw rejection("LeaseNotFound");
    const at = this.#entries.findIndex((one) => bytesToLatin1(one.key) === bytesToLatin1(key));
    const { createRevision = this.#revision, version = 0 } = this.#entries[at] ?? {};
    const modRevision = this.#revision;
    const kv = { key, value, lease, createRevision, modRevision, version: version + 1 };
    this.#entries.splice(at === -1 ? this.#entries.length : at, 1, kv);
    return { type: mvccpb.EventType.PUT, kv, prevKv: null };
  }

  #delete(range: pb.DeleteRangeRequest): number {
    const keys = this.#entries.filter(({ key }) => isWithin(key, range));
    if (keys.length > 0) this.#write(() => keys.map((entry) => this.#remove(entry)));
    return keys.length;
  }

  #remove(entry: mvccpb.KeyValue): mvccpb.Event {
    this.#entries = this.#entries.filter((one) => one !== entry);
    const kv = { ...mvccpb.createKeyValue(), key: entry.key, modRevision: this.#revision };
    return { type: mvccpb.EventType.DELETE, kv, prevKv: null };
  }
}

const methodOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/** Returns the failure with which a server rejects a call for the given error code. */
export function rejection(code: ErrorCode): CallFailure {
  const { status, text } = errorTable[code];
  return new CallFailure({ status, message: text, isSent: true });
}

function isWithin(
  bytes: Uint8Array,
  { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): boolean {
  const [text, first, end] = [bytes, key, rangeEnd].map((one) => bytesToLatin1(one)) as [
    ...[string, string, string],
  ];
  if (end === "") return text === first;
  return text >= first && (end === "\0" || text < end);
}
