/** An in-memory store with the subset of Range, Txn and Watch that the recipes use. */

import { bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import { type Init, mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import type { RecipeCalls, WatchStart } from "../calls.ts";

type KeyRange = Init<Pick<pb.RangeRequest, "key" | "rangeEnd">>;

export class MemoryStore {
  revision = 1;
  /** The start key of each open watch. */
  readonly watchedKeys: string[] = [];
  /** Key-value pairs, in creation order. */
  readonly #kvs = new Map<string, mvccpb.KeyValue>();
  readonly #history: mvccpb.Event[] = [];
  readonly #wakeWatchers = new Set<() => void>();
  #compactRevision = 0;
  #areWatchesCanceled = false;

  /** The keys, in creation order. */
  get keys(): string[] {
    return [...this.#kvs.keys()];
  }

  get(key: string): mvccpb.KeyValue | undefined {
    return this.#kvs.get(key);
  }

  put(key: string, value = "", lease = 0n): void {
    const before = this.#kvs.get(key);
    const modRevision = ++this.revision;
    const kv = {
      key: utf8ToBytes(key),
      value: utf8ToBytes(value),
      lease,
      modRevision,
      createRevision: before?.createRevision ?? modRevision,
      version: (before?.version ?? 0) + 1,
    };
    this.#kvs.set(key, kv);
    this.#publish(mvccpb.EventType.PUT, kv);
  }

  delete(key: string): void {
    if (!this.#kvs.delete(key)) return;
    const kv = { ...mvccpb.createKeyValue(), key: utf8ToBytes(key), modRevision: ++this.revision };
    this.#publish(mvccpb.EventType.DELETE, kv);
  }

  expireLease(id: bigint): void {
    for (const [key, { lease }] of this.#kvs) if (lease === id) this.delete(key);
  }

  /** Discards all events, including those that open watches have not received yet. */
  compact(): void {
    this.#compactRevision = this.revision;
    this.#notify();
  }

  /** Cancels all current and future watches. */
  cancelWatches(): void {
    this.#areWatchesCanceled = true;
    this.#notify();
  }

  /** Returns a RecipeCalls for one caller. Aborting `signal` cancels its calls. */
  calls(signal: AbortSignal = new AbortController().signal): RecipeCalls {
    const call = async <T>(action: () => T): Promise<T> => {
      signal.throwIfAborted();
      return action();
    };
    return {
      range: (request) => call(() => this.#range(request)),
      txn: (request) => call(() => this.#txn(request)),
      deleteRange: (request) => call(() => this.#deleteRange(request)),
      watch: (request) => this.#watch(request, signal),
      withdraw: async (request) => void this.#txn(request),
    };
  }

  get #header(): pb.ResponseHeader {
    return { ...pb.createResponseHeader(), revision: this.revision };
  }

  #range(request: Init<pb.RangeRequest>): pb.RangeResponse {
    const min = request.minCreateRevision ?? 0;
    const max = request.maxCreateRevision || Number.POSITIVE_INFINITY;
    const matches = [...this.#kvs.values()].filter(
      (kv) => contains(request, kv) && kv.createRevision >= min && kv.createRevision <= max,
    );
    if (request.sortTarget !== pb.SortTarget.CREATE) {
      matches.sort((a, b) => (text(a.key) < text(b.key) ? -1 : 1));
    }
    if (request.sortOrder === pb.SortOrder.DESCEND) matches.reverse();
    const kvs = matches
      .slice(0, request.limit || undefined)
      .map((kv) => (request.keysOnly ? { ...kv, value: new Uint8Array(0), lease: 0n } : kv));
    return { ...pb.createRangeResponse(), header: this.#header, kvs };
  }

  #deleteRange(request: KeyRange): pb.DeleteRangeResponse {
    for (const [key, kv] of this.#kvs) if (contains(request, kv)) this.delete(key);
    return { ...pb.createDeleteRangeResponse(), header: this.#header };
  }

  /** A comparison tests a revision or a lease for equality. */
  #txn({ compare = [], success = [], failure = [] }: Init<pb.TxnRequest>): pb.TxnResponse {
    const succeeded = compare.every(({ key, target, createRevision, modRevision, lease }) => {
      const kv = this.get(text(key));
      if (target === pb.CompareTarget.LEASE) return (kv?.lease ?? 0n) === lease;
      return target === pb.CompareTarget.MOD
        ? BigInt(kv?.modRevision ?? 0) === modRevision
        : BigInt(kv?.createRevision ?? 0) === createRevision;
    });
    const responses = (succeeded ? success : failure).map((operation) => {
      const { requestPut: put, requestRange, requestDeleteRange } = operation;
      const response = pb.createResponseOp();
      if (put) {
        const key = text(put.key);
        const { value } = put.ignoreValue ? this.get(key)! : put;
        this.put(key, text(value), put.ignoreLease ? this.get(key)!.lease : put.lease);
      }
      if (requestRange) response.responseRange = this.#range(requestRange);
      if (requestDeleteRange) response.responseDeleteRange = this.#deleteRange(requestDeleteRange);
      return response;
    });
    return { header: this.#header, succeeded, responses };
  }

  async *#watch(request: WatchStart, signal: AbortSignal): AsyncGenerator<pb.WatchResponse> {
    const key = text(request.key);
    let resume = (): void => {};
    const wake = (): void => resume();
    this.watchedKeys.push(key);
    this.#wakeWatchers.add(wake);
    signal.addEventListener("abort", wake);
    try {
      for (let next = request.startRevision; ;) {
        signal.throwIfAborted();
        const response = { ...pb.createWatchResponse(), header: this.#header };
        const compactRevision = next <= this.#compactRevision ? this.#compactRevision : 0;
        if (compactRevision !== 0 || this.#areWatchesCanceled) {
          yield { ...response, canceled: true, compactRevision };
          return;
        }
        const events = this.#history.filter(
          ({ kv }) => kv!.modRevision >= next && contains(request, kv!),
        );
        next = this.revision + 1;
        if (events.length > 0) yield { ...response, events };
        else {
          await new Promise<void>((resolve) => {
            resume = resolve;
          });
        }
      }
    } finally {
      signal.removeEventListener("abort", wake);
      this.#wakeWatchers.delete(wake);
      this.watchedKeys.splice(this.watchedKeys.indexOf(key), 1);
    }
  }

  #publish(type: mvccpb.Event["type"], kv: mvccpb.KeyValue): void {
    this.#history.push({ ...mvccpb.createEvent(), type, kv });
    this.#notify();
  }

  #notify(): void {
    for (const wake of this.#wakeWatchers) wake();
  }
}

/** Decodes ASCII bytes. */
export function text(bytes: Uint8Array | undefined): string {
  return bytes === undefined ? "" : bytesToLatin1(bytes);
}

function contains({ key, rangeEnd }: KeyRange, kv: mvccpb.KeyValue): boolean {
  const found = text(kv.key);
  return rangeEnd === undefined
    ? found === text(key)
    : found >= text(key) && found < text(rangeEnd);
}
