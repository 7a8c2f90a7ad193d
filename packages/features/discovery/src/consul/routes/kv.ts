/** `/v1/kv/`. */

import { INDEX_FLOOR_KEY } from "@kvorum/catalog";
import {
  type Interval,
  isProblem,
  ofKey,
  ofPrefix,
  openView,
  Problem,
  permittedParts,
} from "@kvorum/feature-kit";
import type { mvccpb } from "@kvorum/proto";
import type { ExtensionHost } from "@kvorum/server/extension";
import { kv } from "@kvorum/transport";
import { httpError } from "../errors.ts";
import type { BlockingQueries } from "../http/blocking.ts";
import { type ConsulRequest, jsonReply, type Reply, type Route } from "../http/route.ts";
import { ChangeWatches } from "../kv/change-watches.ts";
import { decodeEntry, entryJson, storedKey } from "../kv/entry.ts";
import { IndexTable, type KeySummary } from "../kv/index-table.ts";
import { listKeys } from "../kv/listing.ts";
import { ListingCache } from "../kv/listing-cache.ts";
import type { KvOperation } from "../kv/plan.ts";
import { Summaries } from "../kv/summaries.ts";
import { transact } from "../kv/transact.ts";
import { KV_SMALL_VALUE_BYTES, MAX_CACHED_LISTING_BYTES } from "../limits.ts";

interface KvState {
  /** The parts of the requested range that the caller may read. */
  readonly intervals: readonly Interval[];
  readonly revision: number;
  readonly index: number;
  readonly summary: KeySummary;
}

/** A single key, whose index is its last modification. */
interface ValueState {
  readonly index: number;
  readonly stored: mvccpb.KeyValue;
}

/** The state that all reads share. */
interface KvReads {
  readonly blocking: BlockingQueries;
  readonly indexes: IndexTable;
  readonly watches: ChangeWatches;
  readonly listings: ListingCache;
  readonly summaries: Summaries;
}

const INDEX_FLOOR = ofKey(Buffer.from(INDEX_FLOOR_KEY));

export function kvRoutes(host: ExtensionHost, blocking: BlockingQueries): Route[] {
  const listings = new ListingCache(
    Math.min(MAX_CACHED_LISTING_BYTES, host.httpBuffers.maxJoinedBytes / 4),
  );
  const reads = {
    blocking,
    indexes: new IndexTable(),
    watches: new ChangeWatches(),
    listings,
    summaries: new Summaries(host),
  };
  return [
    {
      method: "GET",
      path: "kv/",
      parameters: ["recurse", "keys", "separator", "raw"],
      handle: (request) => get(request, reads),
    },
    {
      method: "PUT",
      path: "kv/",
      parameters: ["cas", "flags", "acquire", "release"],
      maxBodyBytes: host.config.maxRequestBytes,
      handle: put,
    },
    { method: "DELETE", path: "kv/", parameters: ["recurse", "cas"], handle: remove },
  ];
}

async function get(
  request: ConsulRequest,
  { blocking, indexes, watches, listings, summaries }: KvReads,
): Promise<Reply> {
  const { budget, calls, query, target } = request;
  const keysOnly = query.has("keys");
  const isPrefix = keysOnly || query.has("recurse");
  const interval = isPrefix ? prefixOf(request) : ofKey(keyOf(request));
  // Permissions filter a listing, whereas a single key is either readable or denied.
  const floor = isPrefix ? [INDEX_FLOOR] : [];
  const readableParts = async (): Promise<Interval[]> => {
    const parts = await permittedParts(calls, interval);
    if (parts.length === 0) throw new Problem("PermissionDenied");
    return parts;
  };
  const clientIndex = query.index("index") ?? 0;
  const state = await blocking.run<KvState | ValueState>(request, {
    async read() {
      const permitted = calls.host.replica.isAuthEnabled ? await readableParts() : [interval];
      const value = isPrefix ? null : await readSmallValue(request, interval, clientIndex);
      if (value !== null) return value;
      const { revision } = await openView(calls, permitted, { stale: query.isStale });
      // The permissions must not be older than the view.
      const intervals = await readableParts();
      const summary = await (isPrefix
        ? summaries.get([...intervals, ...floor], revision)
        : summaries.scan(intervals, revision));
      // A compaction discards deletions, so any compacted revision may have deleted a key. The
      // exception is a single key that still has a change.
      const horizon =
        isPrefix || summary.newestChange === 1 ? calls.host.replica.compactRevision : 0;
      const index = indexes.indexOf({ intervals, revision, horizon, ...summary }, clientIndex);
      return { intervals, revision, summary, index };
    },
    // A query never waits after `readSmallValue`.
    changed: (known, signal) =>
      watches.next(calls, [interval, ...floor], (known as KvState).revision, signal),
  });
  const { index } = state;
  const notFound = { status: 404, body: "", index };
  const found = (stored: mvccpb.KeyValue): Reply => {
    const entry = decodeEntry(stored);
    return { status: 200, body: query.has("raw") ? entry.value : `[${entryJson(entry)}]`, index };
  };
  if ("stored" in state) return found(state.stored);
  const { intervals, revision, summary } = state;
  if (isPrefix) {
    const separator = Buffer.from((keysOnly && query.get("separator")) || "").toString("latin1");
    const prefixLength = interval.start.length;
    const listing = { intervals, revision, keysOnly, prefixLength, separator };
    const body = await listKeys(request, listing, {
      cache: listings,
      summary,
      prefix: interval.start,
    });
    if (body === null && !(keysOnly && target.length === 0)) return notFound;
    return { status: 200, body: body ?? "[]", index };
  }
  // A compaction that has overtaken the scan makes the call fail.
  if (summary.liveCount === 0 && revision >= calls.host.replica.compactRevision) return notFound;
  await budget.reserveForValue(calls.host.replica, interval.start, revision);
  return await budget.withPageSlot(async () => {
    const range = { key: interval.start, revision, serializable: true };
    const [stored] = (await calls.call(kv.range, range, { isStale: true })).kvs;
    return stored === undefined ? notFound : found(stored);
  }, 0);
}

/**
 * Reads a key with a single call, if it has a value that is newer than `clientIndex` and too small to
 * need a reservation of memory. Otherwise returns null.
 */
async function readSmallValue(
  { calls, query }: ConsulRequest,
  interval: Interval,
  clientIndex: number,
): Promise<ValueState | null> {
  const { keys, revision } = calls.host.replica;
  const key = interval.start;
  if (clientIndex > 0 && keys.newestChange(interval, revision).liveRevision <= clientIndex)
    return null;
  const valueBytes = keys.valueBytes(key);
  if (valueBytes < 0 || key.length + valueBytes > KV_SMALL_VALUE_BYTES) return null;
  const { isStale } = query;
  try {
    // The value may grow before the call runs.
    const options = { isStale, maxResponseBytes: 2 * KV_SMALL_VALUE_BYTES };
    const [stored] = (await calls.call(kv.range, { key, serializable: isStale }, options)).kvs;
    return stored && stored.modRevision > clientIndex
      ? { index: stored.modRevision, stored }
      : null;
  } catch (error) {
    if (isProblem(error, "ResponseTooLarge")) return null;
    throw error;
  }
}

const PUT_VERBS = [
  ["cas", "cas"],
  ["acquire", "lock"],
  ["release", "unlock"],
] as const;

function put(request: ConsulRequest): Promise<Reply> {
  const { query } = request;
  const key = keyOf(request);
  const modes = PUT_VERBS.filter(([parameter]) => query.has(parameter));
  if (modes.length > 1)
    throw httpError(400, `Conflicting flags: ${modes.map(([name]) => name).join(" and ")}`);
  return write(request, modes[0]?.[1] ?? "set", key);
}

function remove(request: ConsulRequest): Promise<Reply> {
  const { query, target } = request;
  if (!query.has("recurse"))
    return write(request, query.has("cas") ? "delete-cas" : "delete", keyOf(request));
  if (query.has("cas")) throw httpError(400, "Conflicting flags: cas and recurse");
  return write(request, "delete-tree", storedKey(target));
}

async function write(
  request: ConsulRequest,
  verb: KvOperation["verb"],
  key: Buffer,
): Promise<Reply> {
  const { body: value, query } = request;
  const session = query.get("acquire") ?? query.get("release") ?? "";
  const operation = {
    verb,
    key,
    value,
    session,
    flags: query.flags,
    index: query.index("cas") ?? 0,
  };
  const [failure] = (await transact(request, [operation])).failures;
  // Patroni creates a new session if it gets status 500 and a message that starts with "invalid
  // session".
  if (failure?.isInvalid) throw httpError(500, failure.message);
  return jsonReply(failure === undefined);
}

function keyOf({ target }: ConsulRequest): Buffer {
  if (target.length === 0) throw httpError(400, "Missing key name");
  return storedKey(target);
}

const prefixOf = ({ target }: ConsulRequest): Interval => ofPrefix(storedKey(target));
