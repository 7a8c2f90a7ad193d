/**
 * Determines the first revision of a watch without `from`. Its stream opens only when the iteration
 * starts, but it must report every change after its creation. A read is therefore sent immediately.
 * Later calls of the client can overtake that read, so the earliest revision of any of them applies.
 */

import { concatBytes } from "@kvorum/base";
import type * as pb from "@kvorum/proto/etcdserverpb";
import * as mvccpb from "@kvorum/proto/mvccpb";
import { type CallOptions, type Client, isTemporary, kv, lease, pause } from "@kvorum/transport";

const RETRY_DELAY_MS = 100;

/** Watches that are created in one synchronous run share a start. */
const current = new WeakMap<Client, WatchStart>();

/** @internal */
export class WatchStart {
  readonly #client: Client;
  /** The calls that started before any call had reported a revision. */
  readonly #calls = new Set<Promise<void>>();
  readonly #stopObserving: () => void;
  readonly #firstRead: Promise<unknown>;
  readonly #unused = new AbortController();
  /** The number of watches that have yet to return from `revision()`. */
  #watchesCount = 0;
  #revision = Number.POSITIVE_INFINITY;
  /** The earliest revision that a call other than a revocation has reported; see `precedes()`. */
  #certainRevision = Number.POSITIVE_INFINITY;
  readonly #revokedLeases = new Set<bigint>();

  /** @param key - a key that the watch covers, so that the client may read it. */
  static now(client: Client, key: Uint8Array): WatchStart {
    let start = current.get(client);
    if (start === undefined) {
      start = new WatchStart(client, key);
      current.set(client, start);
      queueMicrotask(() => current.delete(client));
    }
    start.#watchesCount++;
    return start;
  }

  private constructor(client: Client, key: Uint8Array) {
    this.#client = client;
    this.#stopObserving = client.observeCalls((path, request, response) => {
      const firstRevisionOf = FIRST_REVISION[path];
      if (firstRevisionOf === undefined || (request as pb.RangeRequest).serializable) return;
      const isRevocation = path === lease.revoke.path;
      if (isRevocation) this.#revokedLeases.add((request as pb.LeaseRevokeRequest).ID);
      const call = response
        .then(
          (result) => this.#record(firstRevisionOf(result as never), !isRevocation),
          () => {
            // The caller receives the error.
          },
        )
        .finally(() => this.#calls.delete(call));
      this.#calls.add(call);
    });
    this.#firstRead = this.#read(key, { signal: this.#unused.signal });
  }

  /**
   * Returns the first revision to report, or 0 for the next one if the client cannot read `key`.
   * Each watch calls it once.
   */
  async revision(key: Uint8Array, signal: AbortSignal | undefined): Promise<number> {
    try {
      await settledOrAborted(this.#firstRead, signal);
      while (!Number.isFinite(this.#revision)) {
        if (signal?.aborted) return 0;
        const error = await this.#read(key, { timeoutMs: null, ...(signal && { signal }) });
        if (error === null) break;
        // The watch itself then fails with the appropriate error.
        if (!isTemporary(error)) return 0;
        await pause(RETRY_DELAY_MS, signal, this.#client.timers);
      }
      await settledOrAborted(Promise.all(this.#calls), signal);
      return this.#revision;
    } finally {
      if (--this.#watchesCount === 0) {
        this.#stopObserving();
        // A pending read would keep the process running.
        this.#unused.abort();
      }
    }
  }

  /** Whether `precedes()` must be called for an event. */
  isUncertain({ kv }: mvccpb.Event): boolean {
    return kv!.modRevision === this.#revision && this.#revision < this.#certainRevision;
  }

  /**
   * Whether an event is older than the watch. The revocation of a lease without keys creates no
   * revision, so it reports that of an earlier write.
   */
  async precedes(event: mvccpb.Event, signal: AbortSignal | undefined): Promise<boolean> {
    if (event.type !== mvccpb.EventType.DELETE) return true;
    const request = { key: event.kv!.key, revision: this.#revision - 1 };
    try {
      const { kvs } = await this.#client.unary(kv.range, request, signal ? { signal } : {});
      return !kvs.some((entry) => this.#revokedLeases.has(entry.lease));
    } catch {
      // An extra deletion is safer than a missed one.
      return false;
    }
  }

  /** Records the current revision. Returns the read's error, or null if it has succeeded. */
  async #read(key: Uint8Array, options: CallOptions): Promise<unknown> {
    // A leasing proxy would serve a single key from its cache, with an old revision.
    const request = { key, rangeEnd: concatBytes([key, Uint8Array.of(0)]), countOnly: true };
    try {
      this.#record(revisionOf(await this.#client.unary(kv.range, request, options)) + 1, true);
      return null;
    } catch (error) {
      return error;
    }
  }

  #record(revision: number | null, isCertain: boolean): void {
    if (revision === null) return;
    this.#revision = Math.min(this.#revision, revision);
    if (isCertain) this.#certainRevision = Math.min(this.#certainRevision, revision);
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
