/**
 * Determines the first revision of a watch without `from`. Its stream opens only when the iteration
 * starts, but it must report every change after its creation. A read is therefore sent immediately.
 * Later calls of the client can overtake that read, so the earliest revision of any of them applies.
 */

import { type CallOptions, type Client, kv, lease } from "@kvorum/client";
import type * as pb from "@kvorum/proto/etcdserverpb";

/** Watches that are created in one synchronous run share a start. */
const current = new WeakMap<Client, WatchStart>();

/** @internal */
export class WatchStart {
  readonly #client: Client;
  /** The calls that started before any call had reported a revision. */
  readonly #calls = new Set<Promise<void>>();
  readonly #stopObserving: () => void;
  readonly #firstRead: Promise<void>;
  #revision = Number.POSITIVE_INFINITY;

  /** @param key - a key that the watch covers, so that the client may read it. */
  static now(client: Client, key: Uint8Array): WatchStart {
    const existing = current.get(client);
    if (existing !== undefined) return existing;
    const start = new WatchStart(client, key);
    current.set(client, start);
    queueMicrotask(() => current.delete(client));
    return start;
  }

  private constructor(client: Client, key: Uint8Array) {
    this.#client = client;
    this.#stopObserving = client.observeCalls((path, request, response) => {
      const firstRevisionOf = FIRST_REVISION[path];
      if (firstRevisionOf === undefined || (request as pb.RangeRequest).serializable) return;
      const call = response
        .then(
          (result) => this.#record(firstRevisionOf(result as never)),
          () => {
            // The caller receives the error.
          },
        )
        .finally(() => this.#calls.delete(call));
      this.#calls.add(call);
    });
    this.#firstRead = this.#read(key, {});
  }

  /** Returns the first revision to report, or 0 for the next one if the client cannot read `key`. */
  async revision(key: Uint8Array, signal: AbortSignal | undefined): Promise<number> {
    await settledOrAborted(this.#firstRead, signal);
    if (!Number.isFinite(this.#revision) && !signal?.aborted)
      await this.#read(key, { timeoutMs: null, ...(signal && { signal }) });
    if (!Number.isFinite(this.#revision)) return 0;
    await settledOrAborted(Promise.all(this.#calls), signal);
    return this.#revision;
  }

  async #read(key: Uint8Array, options: CallOptions): Promise<void> {
    try {
      const response = await this.#client.unary(kv.range, { key, countOnly: true }, options);
      this.#record(revisionOf(response) + 1);
    } catch {
      // If the cause is permanent, the watch itself fails with the appropriate error.
    }
  }

  #record(revision: number | null): void {
    if (revision === null) return;
    this.#revision = Math.min(this.#revision, revision);
    this.#stopObserving();
  }
}

function settledOrAborted(work: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    signal?.addEventListener("abort", finish);
    if (signal?.aborted) finish();
    else work.then(finish, finish);
  });
}

const revisionOf = ({ header }: { header: pb.ResponseHeader | null }): number =>
  header?.revision ?? 0;

const hasWritten = ({ responses }: pb.TxnResponse): boolean =>
  responses.some(
    ({ responsePut, responseDeleteRange, responseTxn }) =>
      responsePut != null ||
      (responseDeleteRange?.deleted ?? 0) > 0 ||
      (responseTxn != null && hasWritten(responseTxn)),
  );

/** For each method, the first revision that did not exist before the call, or null if it is unknown. */
const FIRST_REVISION: Readonly<Record<string, (response: never) => number | null>> = {
  [kv.range.path]: (response: pb.RangeResponse) => revisionOf(response) + 1,
  [kv.put.path]: revisionOf,
  [kv.deleteRange.path]: (response: pb.DeleteRangeResponse) =>
    revisionOf(response) + (response.deleted > 0 ? 0 : 1),
  // A transaction without a write can be serializable, and report an old revision.
  [kv.txn.path]: (response: pb.TxnResponse) => (hasWritten(response) ? revisionOf(response) : null),
  // The response does not say whether keys were deleted, and a deletion must not be missed.
  [lease.revoke.path]: revisionOf,
};
