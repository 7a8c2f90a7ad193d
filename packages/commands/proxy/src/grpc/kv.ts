/**
 * The proxy's KV service. Serves serializable ranges from a short-lived cache and, if ordering is
 * enabled, never returns an older revision than a client has already seen.
 */

import { bytesToLatin1, EMPTY_BYTES } from "@kvorum/base";
import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import { MAX_ORDERING_TRIES } from "../limits.ts";
import type { KeyRange } from "./key-range.ts";
import type { KvService } from "./kv-service.ts";
import type { RangeCache } from "./range-cache.ts";
import { serveCall, tokenOf } from "./upstream.ts";

export interface KvOptions {
  readonly service: KvService;
  readonly cache: RangeCache;
  /** The value of --experimental-serializable-ordering. */
  readonly isOrdered: boolean;
}

const ALL_KEYS: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export function registerKv(routes: GrpcRoutes, options: KvOptions): void {
  const { service, cache, isOrdered } = options;
  /** The highest revision that a client may have seen. */
  let seenRevision = 0;

  const RANGE = "/etcdserverpb.KV/Range";
  routes.unary(RANGE, (view, call) => {
    const bytes = view.slice();
    serveCall(call, async () => {
      const request = pb.decodeRangeRequest(bytes);
      const recalled = service.recall(request, call);
      if (recalled !== null) {
        call.respond(recalled);
        return;
      }
      const token = tokenOf(call);
      const id = `${token}\n${bytesToLatin1(pb.encodeRangeRequest({ ...request, serializable: true }))}`;
      if (request.serializable) {
        const kept = cache.get(id);
        if (kept !== null && !(isOrdered && headerRevision(kept) < seenRevision)) {
          call.respond(kept);
          return;
        }
      }
      const read = cache.begin(id, request);
      let response: Uint8Array | null = null;
      try {
        response = await service.call(RANGE, bytes, call);
        if (isOrdered && request.revision === 0) response = await notOlder(response, bytes, call);
      } finally {
        cache.finish(read, response);
      }
      // Unlike `respond`, this does not copy a large response.
      call.respondJoined(EMPTY_BYTES, response);
    });
  });

  /**
   * Retries the read on other members until the response is at least as new as the highest revision
   * already seen.
   */
  const notOlder = async (
    first: Uint8Array,
    request: Uint8Array,
    call: UnaryCall,
  ): Promise<Uint8Array> => {
    const before = seenRevision;
    let response = first;
    for (let tries = 1; ; tries++) {
      const revision = headerRevision(response);
      if (revision >= before) {
        seenRevision = Math.max(seenRevision, revision);
        return response;
      }
      // The last attempt is linearizable, so its response cannot be stale.
      const isLast = tries >= MAX_ORDERING_TRIES;
      const next = isLast
        ? pb.encodeRangeRequest({ ...pb.decodeRangeRequest(request), serializable: false })
        : request;
      response = await service.call(RANGE, next, call);
      if (isLast) return response;
    }
  };

  /**
   * Registers a write method. `keysOf` decodes a request and returns the keys that it may change.
   */
  const write = (path: string, keysOf: (bytes: Uint8Array) => readonly KeyRange[]): void => {
    routes.unary(path, (view, call) => {
      const bytes = view.slice();
      serveCall(call, async () => {
        const keys = keysOf(bytes);
        try {
          const response = await service.call(path, bytes, call);
          for (const range of keys) cache.invalidate(range);
          if (isOrdered) seenRevision = Math.max(seenRevision, headerRevision(response));
          call.respond(response);
        } catch (error) {
          // The write may have been applied despite the error.
          for (const range of keys) cache.invalidate(range);
          throw error;
        }
      });
    });
  };
  write("/etcdserverpb.KV/Put", (bytes) => {
    const { key } = pb.decodePutRequest(bytes);
    return [{ key, rangeEnd: EMPTY_BYTES }];
  });
  write("/etcdserverpb.KV/DeleteRange", (bytes) => [pb.decodeDeleteRangeRequest(bytes)]);
  write("/etcdserverpb.KV/Txn", (bytes) => writtenKeys(pb.decodeTxnRequest(bytes)));
  // Compaction invalidates cached reads of past revisions.
  write("/etcdserverpb.KV/Compact", () => [ALL_KEYS]);
}

function writtenKeys(txn: pb.TxnRequest): readonly KeyRange[] {
  return [...txn.success, ...txn.failure].flatMap((operation) => {
    const { requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestPut !== null) return [{ key: requestPut.key, rangeEnd: EMPTY_BYTES }];
    if (requestDeleteRange !== null) return [requestDeleteRange];
    return requestTxn === null ? [] : writtenKeys(requestTxn);
  });
}

/**
 * Returns the header revision of any KV response. The header has the same field number in every
 * response type.
 */
function headerRevision(response: Uint8Array): number {
  return pb.decodeCompactionResponse(response).header?.revision ?? 0;
}
