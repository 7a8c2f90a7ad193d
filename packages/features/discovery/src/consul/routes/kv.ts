/** `/v1/kv/`. */

import { INDEX_FLOOR_KEY } from "@kvorum/catalog";
import { kv, watchMethod } from "@kvorum/client";
import {
  type Calls,
  type Interval,
  ofKey,
  ofPrefix,
  openView,
  Problem,
  permittedParts,
  toRequest,
} from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server-core/extension";
import { httpError } from "../errors.ts";
import type { BlockingQueries } from "../http/blocking.ts";
import { type ConsulRequest, jsonReply, type Reply, type Route } from "../http/route.ts";
import { decodeEntry, entryJson, storedKey } from "../kv/entry.ts";
import { IndexTable, type KeySummary } from "../kv/index-table.ts";
import { listKeys } from "../kv/listing.ts";
import type { KvOperation } from "../kv/plan.ts";
import { transact } from "../kv/transact.ts";

interface KvState {
  /** The parts of the requested range that the caller may read. */
  readonly intervals: readonly Interval[];
  readonly revision: number;
  readonly index: number;
}

const INDEX_FLOOR = ofKey(Buffer.from(INDEX_FLOOR_KEY));

export function kvRoutes(host: ExtensionHost, blocking: BlockingQueries): Route[] {
  const indexes = new IndexTable();
  return [
    {
      method: "GET",
      path: "kv/",
      parameters: ["recurse", "keys", "separator", "raw"],
      handle: (request) => get(request, blocking, indexes),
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
  blocking: BlockingQueries,
  indexes: IndexTable,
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
  const { index, intervals, revision } = await blocking.run<KvState>(request, {
    async read() {
      const view = await openView(calls, await readableParts(), { stale: query.isStale });
      // The permissions must not be older than the view.
      const parts = await readableParts();
      const summary = await calls.host.runSliced(
        summarize(calls.host, [...parts, ...floor], view.revision),
      );
      // A compaction discards deletions, so any compacted revision may have deleted a key. The
      // exception is a single key that still has a change.
      const horizon =
        isPrefix || summary.newestChange === 1 ? calls.host.replica.compactRevision : 0;
      const read = { ...summary, intervals: parts, revision: view.revision, horizon };
      return { ...read, index: indexes.indexOf(read, query.index("index") ?? 0) };
    },
    changed: (state, signal) => nextChange(calls, [interval, ...floor], state.revision, signal),
  });
  const notFound = { status: 404, body: "", index };
  if (isPrefix) {
    const separator = Buffer.from((keysOnly && query.get("separator")) || "").toString("latin1");
    const prefixLength = interval.start.length;
    const body = await listKeys(request, {
      intervals,
      revision,
      keysOnly,
      prefixLength,
      separator,
    });
    if (body === null && !(keysOnly && target.length === 0)) return notFound;
    return { status: 200, body: body ?? "[]", index };
  }
  await budget.reserveForValue(calls.host.replica, interval.start, revision);
  return await budget.withPageSlot(async () => {
    const range = { key: interval.start, revision, serializable: true };
    const [stored] = (await calls.call(kv.range, range, { isStale: true })).kvs;
    if (stored === undefined) return notFound;
    const entry = decodeEntry(stored);
    return { status: 200, body: query.has("raw") ? entry.value : `[${entryJson(entry)}]`, index };
  }, 0);
}

function* summarize(
  { replica }: ExtensionHost,
  intervals: readonly Interval[],
  revision: number,
): Generator<void, KeySummary> {
  let [newestChange, liveCount, liveRevision] = [1, 0, 0];
  for (const { start, end } of intervals) {
    for (let from: Uint8Array | null = start; from !== null; yield) {
      const step = replica.keys.newestChange({ start: from, end }, revision);
      newestChange = Math.max(newestChange, step.revision);
      liveCount += step.liveCount;
      liveRevision = Math.max(liveRevision, step.liveRevision);
      from = step.next;
    }
  }
  return { newestChange, liveCount, liveRevision };
}

/**
 * Waits for the next change in `intervals`. The watch needs no permission check, because its data is
 * not sent to the client. The next read checks permissions.
 */
async function nextChange(
  calls: Calls,
  intervals: readonly Interval[],
  after: number,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const sender = typeof calls.caller.identity === "object" ? calls.caller.identity : { user: "" };
  const identity = { ...sender, isPreauthorized: true };
  const stream = calls.open(watchMethod.path, { identity, isStale: true });
  const cancel = (): void => stream.cancel("canceled");
  signal.addEventListener("abort", cancel);
  for (const interval of intervals)
    stream.write(
      watchMethod.encode({ createRequest: { ...toRequest(interval), startRevision: after + 1 } }),
    );
  try {
    for await (const response of calls.responses(stream, watchMethod.decode)) {
      if (response.events.length > 0 || response.compactRevision !== 0) return;
      if (response.canceled) throw new Problem("Unavailable", response.cancelReason);
    }
    throw new Problem("Stopped");
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    signal.removeEventListener("abort", cancel);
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
