/**
 * The KV service of a leasing proxy. It serves reads of the keys it owns locally, and writes only
 * keys that no other proxy owns. All clients that write through leasing proxies with the same
 * prefix see a single history.
 */

import { bytesToLatin1, type Clock, concatBytes, EMPTY_BYTES, type Timers } from "@kvorum/base";
import type { CallContext, UnaryCall } from "@kvorum/http2";
import { type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import type { Logger } from "@kvorum/telemetry";
import { ClientError, kv } from "@kvorum/transport";
import type { KvService } from "../grpc/kv-service.ts";
import { tokenOf } from "../grpc/upstream.ts";
import { changesOf, type WrittenKeys, writtenKeys } from "./key-changes.ts";
import { type LeasingCluster, REPEATABLE_TXN } from "./leasing-cluster.ts";
import { OwnedKeys, type PendingRead } from "./owned-keys.ts";
import { type KnownKey, requestsKey, respondToRange, respondToTxn } from "./owned-responses.ts";
import { OwnerSession } from "./owner-session.ts";
import { OwnershipRecords } from "./ownership-records.ts";
import { OwnershipRevocation } from "./ownership-revocation.ts";
import { RecordListener } from "./record-listener.ts";
import { GivenUpKeys } from "./released-keys.ts";

/** The PUT event type. The only other type is DELETE. */
const PUT = 0;

export interface LeasingKvOptions {
  readonly prefix: string;
  readonly cluster: LeasingCluster;
  /** Forwards calls unchanged. */
  readonly direct: KvService;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/**
 * A write expressed as transaction operations, with an encoder for the original method's response.
 */
interface Write {
  readonly operations: readonly pb.RequestOp[];
  readonly encodeResponse: (
    responses: readonly pb.ResponseOp[],
    header: pb.ResponseHeader | null,
  ) => Uint8Array;
}

interface Found extends KnownKey {
  readonly header: pb.ResponseHeader | null;
}

export class LeasingKv implements KvService {
  /** The number of responses served without calling the cluster. */
  localResponsesCount = 0;
  readonly #options: LeasingKvOptions;
  readonly #records: OwnershipRecords;
  readonly #session: OwnerSession;
  readonly #keys: OwnedKeys;
  readonly #givenUp: GivenUpKeys;
  readonly #revocation: OwnershipRevocation;
  readonly #listener: RecordListener;
  /**
   * The header of the latest revision seen. The cached state of owned keys is valid at that
   * revision.
   */
  #header: pb.ResponseHeader = pb.createResponseHeader();
  /** The encoded header, which is prepended to locally served responses. */
  #encodedHeader: Uint8Array = EMPTY_BYTES;

  constructor(options: LeasingKvOptions) {
    const { cluster, clock, timers } = options;
    this.#options = options;
    this.#records = new OwnershipRecords(options.prefix);
    this.#givenUp = new GivenUpKeys({
      timers,
      release: async (records) => {
        await cluster.kv(kv.txn, this.#records.release(records), null);
      },
    });
    this.#keys = new OwnedKeys({
      clock,
      onGivenUp: (name, createRevision) => this.#givenUp.add(name, createRevision),
    });
    this.#session = new OwnerSession({
      ...options,
      onLost: () => {
        this.#keys.clear();
        this.#givenUp.clear();
      },
      onRenewed: () => this.#checkRights(),
    });
    this.#revocation = new OwnershipRevocation({
      cluster,
      timers,
      records: this.#records,
      session: this.#session,
      keys: this.#keys,
      givenUp: this.#givenUp,
    });
    this.#listener = new RecordListener({
      ...options,
      area: this.#records.area,
      onEvent: (event) => this.#hear(event),
      onGap: () => this.#session.restart(),
    });
  }

  get ownedCount(): number {
    return this.#keys.size;
  }

  /** Starts the session and the watch that key ownership requires. */
  start(): void {
    void this.#session.run();
    void this.#listener.run();
  }

  /** Releases all owned keys. */
  async close(): Promise<void> {
    this.#listener.close();
    await this.#session.close();
  }

  recall(request: pb.RangeRequest, call: CallContext): Uint8Array | null {
    if (!this.#mayRecall(call) || !requestsKey(request)) return null;
    const known = this.#keys.find(bytesToLatin1(request.key));
    if (known === null) return null;
    this.localResponsesCount++;
    const response = pb.encodeRangeResponse(respondToRange(request, known, null));
    return concatBytes([this.#encodedHeader, response]);
  }

  async call(path: string, request: Uint8Array, call: UnaryCall): Promise<Uint8Array> {
    switch (path) {
      case kv.range.path:
        return await this.#range(request, call);
      case kv.put.path: {
        const operation = { ...pb.createRequestOp(), requestPut: pb.decodePutRequest(request) };
        const encodeResponse: Write["encodeResponse"] = ([response], header) =>
          pb.encodePutResponse({ ...response!.responsePut, header });
        return await this.#write({ operations: [operation], encodeResponse }, call);
      }
      case kv.deleteRange.path: {
        const requestDeleteRange = pb.decodeDeleteRangeRequest(request);
        const operation = { ...pb.createRequestOp(), requestDeleteRange };
        const encodeResponse: Write["encodeResponse"] = ([response], header) =>
          pb.encodeDeleteRangeResponse({ ...response!.responseDeleteRange, header });
        return await this.#write({ operations: [operation], encodeResponse }, call);
      }
      case kv.txn.path:
        return await this.#txn(request, call);
      default:
        return await this.#pass(path, request, call);
    }
  }

  async #pass(path: string, request: Uint8Array, call: UnaryCall): Promise<Uint8Array> {
    const response = await this.#options.direct.call(path, request, call);
    // The header has the same field number in every response type.
    this.#see(pb.decodeCompactionResponse(response).header);
    return response;
  }

  #see(header: pb.ResponseHeader | null): void {
    if (header === null || header.revision <= this.#header.revision) return;
    this.#header = header;
    this.#encodedHeader = pb.encodeRangeResponse({ header });
  }

  /**
   * Calls with an auth token are never served locally, because only the cluster knows their
   * permissions.
   */
  #mayRecall(call: CallContext): boolean {
    return this.#session.isAlive && tokenOf(call) === "";
  }

  async #range(bytes: Uint8Array, call: UnaryCall): Promise<Uint8Array> {
    const request = pb.decodeRangeRequest(bytes);
    const name = bytesToLatin1(request.key);
    const isOwnable = !request.serializable && this.#mayRecall(call) && requestsKey(request);
    const isOwned = this.#keys.recordOf(name) !== null;
    const mayOwn =
      this.#listener.isListening &&
      !this.#records.isRecord(request.key) &&
      !this.#givenUp.has(name) &&
      this.#keys.mayOwn(name);
    const read = isOwnable && (isOwned || mayOwn) ? this.#keys.beginRead(name) : null;
    if (read !== null) {
      try {
        const found = await (isOwned ? this.#refresh : this.#acquire)(read, request.key, call);
        if (found !== null) {
          this.#see(found.header);
          return pb.encodeRangeResponse(respondToRange(request, found, found.header ?? {}));
        }
      } finally {
        this.#keys.finishRead(read);
      }
    }
    return await this.#pass(kv.range.path, bytes, call);
  }

  readonly #refresh = async (
    read: PendingRead,
    key: Uint8Array,
    call: UnaryCall,
  ): Promise<Found> => {
    const { header, kvs } = await this.#options.cluster.kv(kv.range, { key }, call);
    const found = kvs[0] ?? null;
    this.#keys.learn(read, found);
    return { header, kv: found };
  };

  /**
   * Reads a key, and acquires it if no other proxy owns it. Returns null if the key was neither
   * acquired nor read.
   */
  readonly #acquire = async (
    read: PendingRead,
    key: Uint8Array,
    call: UnaryCall,
  ): Promise<Found | null> => {
    const lease = this.#session.lease!;
    const request = this.#records.acquire(key, lease);
    try {
      const response = await this.#options.cluster.kv(REPEATABLE_TXN, request, call);
      const { kv: found, ownership } = this.#records.readAcquired(response, lease);
      if (ownership === null) this.#keys.decline(read.name);
      else if (lease === this.#session.lease) this.#keys.own(read, ownership, found);
      return { header: response.header, kv: found };
    } catch (error) {
      const isRejected = error instanceof ClientError && error.outcome === "did not happen";
      if (!isRejected || !call.isOpen) throw error;
      // The cluster may still serve plain reads, for example when it is out of space.
      this.#keys.decline(read.name);
      if (error.code === "LeaseNotFound" && lease === this.#session.lease) {
        await this.#session.restart();
      }
      return null;
    }
  };

  async #txn(bytes: Uint8Array, call: UnaryCall): Promise<Uint8Array> {
    const requestTxn = pb.decodeTxnRequest(bytes);
    if (this.#mayRecall(call)) {
      let foundCount = 0;
      const find = (name: string): KnownKey | null => {
        foundCount++;
        return this.#keys.find(name);
      };
      const response = respondToTxn(requestTxn, find, this.#header);
      // A transaction without keys only queries the cluster's current revision, so it must be
      // forwarded.
      if (response !== null && foundCount > 0) {
        this.localResponsesCount++;
        return pb.encodeTxnResponse(response);
      }
    }
    // Avoid nesting if possible, because the operations of nested transactions all count towards
    // the cluster's operation limit.
    const isPlain = requestTxn.compare.length === 0;
    const operations = isPlain ? requestTxn.success : [{ ...pb.createRequestOp(), requestTxn }];
    const { names, ranges } = writtenKeys(operations);
    if (names.size === 0 && ranges.length === 0) {
      return await this.#pass(kv.txn.path, bytes, call);
    }
    const encodeResponse: Write["encodeResponse"] = (responses, header) =>
      isPlain
        ? pb.encodeTxnResponse({ header, succeeded: true, responses })
        : pb.encodeTxnResponse({ ...responses[0]!.responseTxn, header });
    return await this.#write({ operations, encodeResponse }, call);
  }

  async #write({ operations, encodeResponse }: Write, call: UnaryCall): Promise<Uint8Array> {
    const written = writtenKeys(operations);
    for (let tries = 0; ; tries++) {
      const { succeeded, responses, header } = await this.#tryWrite(operations, written, call);
      if (succeeded) return encodeResponse(responses, header);
      await this.#revocation.requestRelease(written, tries, call);
      if (!call.isOpen) throw new Error("the call was canceled");
    }
  }

  /**
   * Attempts the write. If `succeeded` is false, one of the keys has an owner and nothing was
   * written.
   */
  async #tryWrite(
    operations: readonly pb.RequestOp[],
    written: WrittenKeys,
    call: UnaryCall,
  ): Promise<pb.TxnResponse> {
    const compare = this.#records.guards(written, {
      ofKey: this.#keys.recordOf,
      inRange: (range) => {
        const created = this.#keys.in(range).map((name) => this.#keys.recordOf(name)!);
        const lastCreated = created.reduce((a, b) => Math.max(a, b), 0);
        return lastCreated === 0 ? null : { lease: this.#session.lease!, lastCreated };
      },
    });
    const write = this.#keys.beginWrite(written);
    let done: Parameters<OwnedKeys["finishWrite"]>[1] = null;
    try {
      const request = { compare, success: operations };
      const response = await this.#options.cluster.kv(kv.txn, request, call);
      this.#see(response.header);
      const changes = response.succeeded ? changesOf(operations, response.responses) : [];
      done = { changes, revision: response.header?.revision ?? 0 };
      return response;
    } catch (error) {
      const isCertain = error instanceof ClientError && error.outcome === "did not happen";
      if (isCertain) done = { changes: [], revision: 0 };
      throw error;
    } finally {
      this.#keys.finishWrite(write, done);
    }
  }

  #hear({ type, kv: record }: mvccpb.Event): void {
    if (record === null) return;
    const name = this.#records.nameOf(record.key);
    const isOwn = type === PUT && record.lease === this.#session.lease;
    this.#keys.recordChanged(name, record.modRevision, isOwn ? record.createRevision : 0);
    if (type !== PUT) this.#revocation.releases.left(name);
  }

  /**
   * Releases all keys if authentication has been enabled, because anonymous reads are then denied.
   */
  async #checkRights(): Promise<void> {
    if (this.#keys.size === 0) return;
    const { key } = this.#records.area;
    const request = { key, serializable: true, countOnly: true };
    try {
      await this.#options.cluster.kv(kv.range, request, null);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.code === "UserEmpty") await this.#session.restart();
    }
  }
}
