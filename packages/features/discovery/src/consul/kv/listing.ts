/**
 * The response to `?keys` or `?recurse`. Each page makes Range calls as the caller, so permissions,
 * the audit log and rate limits apply to it. A listing that is sent whole is kept for further reads.
 */

import { checkReadable, isProblem, openView, toRequest } from "@kvorum/feature-kit";
import { mvccpb, Reader } from "@kvorum/proto";
import { kv, pause } from "@kvorum/transport";
import { JsonList } from "../http/json-list.ts";
import type { ConsulRequest, JsonBody } from "../http/route.ts";
import {
  KV_LARGE_LIST_BYTES,
  KV_PAGE_BYTES,
  KV_PAGE_RETRY_MS,
  MAX_KV_LIST_BYTES,
} from "../limits.ts";
import { decodeEntry, entryJson, nameOf } from "./entry.ts";
import type { KeySummary } from "./index-table.ts";
import type { EncodedListing, ListingCache } from "./listing-cache.ts";
import { type Listing, type Page, scanPage } from "./listing-scan.ts";

/** A page is in memory as protobuf and as JSON. */
const PAGE_COPIES = 2;
/** The protobuf tag of `RangeResponse.kvs`. */
const KVS_TAG = 18;
/** Decoding all entries together would take many times the response's size on the heap. */
const undecodedRange = { ...kv.range, decode: (bytes: Uint8Array) => bytes };

interface Caching {
  readonly cache: ListingCache;
  /** Describes the listing's keys. */
  readonly summary: KeySummary;
  readonly prefix: Uint8Array;
}

/** Returns null if the listing is empty. The caller must have called `openView`. @throws Problem */
export async function listKeys(
  request: ConsulRequest,
  listing: Listing,
  { cache, summary, prefix }: Caching,
): Promise<JsonBody | null> {
  const { budget, calls, query } = request;
  // The summary may lack keys if a compaction has overtaken it.
  checkReadable(calls, listing.revision);
  const slot = cache.slotOf(listing, summary, query.has("pretty"));
  // Queries that one write wakes run in lockstep, so the first must start its read without yielding.
  const earlier = slot.earlier === null ? null : await slot.earlier;
  if (earlier !== null && budget.tryHold(earlier.json.length)) {
    await request.audited("read", prefix, () => request.chargeRead(earlier.bytes, earlier.count));
    return { json: earlier.json };
  }
  const finish = earlier === null ? slot.start() : null;
  let encoded: EncodedListing | null = null;
  try {
    const page = await calls.host.runSliced(scanPage(calls, listing, MAX_KV_LIST_BYTES));
    const body = await readListing(request, listing, page);
    if (body !== null && "json" in body)
      encoded = { json: body.json, count: page.count, bytes: page.bytes };
    return body;
  } finally {
    finish?.(encoded);
  }
}

/** @param page - the first MAX_KV_LIST_BYTES of the listing. */
async function readListing(
  request: ConsulRequest,
  listing: Listing,
  page: Page,
): Promise<JsonBody | null> {
  const { budget, calls } = request;
  if (page.bytes > MAX_KV_LIST_BYTES) return { chunks: streamPages(request, listing) };
  const build = async (): Promise<JsonBody | null> => {
    if (page.bytes > KV_PAGE_BYTES && !budget.admits(page.bytes))
      return { chunks: streamPages(request, listing) };
    const addTo = await readPage(request, page);
    if (page.count === 0) return null;
    const encode = async (): Promise<Buffer> => {
      calls.throwIfCanceled();
      const list = new JsonList(request.query.has("pretty"));
      await calls.host.runSliced(addTo(list));
      return list.finish();
    };
    if (page.bytes <= KV_LARGE_LIST_BYTES) return { json: await encode() };
    const json = await budget.withEncodingSlot(encode);
    if (budget.tryHold(json.length)) return { json };
    // A stream needs memory for only one page at a time.
    return { chunks: streamPages(request, listing, { isAdmitted: true }) };
  };
  return await budget.withPageSlot(build, page.bytes > KV_PAGE_BYTES ? 0 : page.bytes);
}

/** A stream takes no page slot, because it can wait a long time for its client or a rate limit. */
async function* streamPages(request: ConsulRequest, listing: Listing, { isAdmitted = false } = {}) {
  const { calls, query } = request;
  const list = new JsonList(query.has("pretty"));
  for (let { intervals } = listing; intervals.length > 0; isAdmitted = true) {
    const page = await calls.host.runSliced(
      scanPage(calls, { ...listing, intervals }, KV_PAGE_BYTES),
    );
    await request.budget.reserve(PAGE_COPIES * page.bytes);
    request.hold(PAGE_COPIES * page.bytes);
    await addPage(request, page, { list, isAdmitted });
    request.hold(-PAGE_COPIES * page.bytes);
    intervals = page.remaining;
    yield intervals.length > 0 ? list.take() : list.finish();
  }
}

/** A separate function, so that a stream does not retain the protobuf while it waits for its client. */
async function addPage(
  request: ConsulRequest,
  page: Page,
  { list, isAdmitted }: { list: JsonList; isAdmitted: boolean },
): Promise<void> {
  const addTo = await readPage(request, page, isAdmitted);
  await request.calls.host.runSliced(addTo(list));
}

/**
 * Makes the calls for a page, and returns the job that encodes it.
 * @param isAdmitted - an earlier call of this request passed the rate limits, so status 429 is retried.
 */
async function readPage(
  request: ConsulRequest,
  page: Page,
  isAdmitted = false,
): Promise<(list: JsonList) => Generator<void, unknown>> {
  const { calls } = request;
  const { intervals, revision, keysOnly } = page.listing;
  const admitted = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!isAdmitted || !isProblem(error, "TooManyRequests")) throw error;
      }
      await pause(KV_PAGE_RETRY_MS, calls.signal, calls.host.timers);
    }
  };
  if (page.hasFolders) {
    // A Range call cannot skip folders, so it only authorizes a read of the index.
    for (const part of intervals) await admitted(() => openView(calls, [part], { stale: true }));
    await request.chargeRead(page.bytes, page.count);
    return (list) =>
      scanPage(calls, page.listing, Infinity, (key) =>
        list.add(JSON.stringify(nameOf(Buffer.from(key, "latin1")))),
      );
  }
  // The scan has bounded the size of the responses.
  const options = { isStale: true, maxResponseBytes: Infinity };
  const responses: Uint8Array[] = [];
  for (const part of intervals) {
    const range = { ...toRequest(part), revision, keysOnly, serializable: true };
    responses.push(await admitted(() => calls.call(undecodedRange, range, options)));
  }
  return function* (list) {
    for (const response of responses.splice(0)) {
      yield* addEntries(response, keysOnly, list);
      yield;
    }
  };
}

function* addEntries(
  response: Uint8Array,
  keysOnly: boolean,
  list: JsonList,
): Generator<void, void> {
  for (const reader = new Reader(response); reader.position < response.length;) {
    const tag = reader.tag();
    if (tag !== KVS_TAG) {
      reader.skip(tag);
      continue;
    }
    const stored = reader.nested(mvccpb.readKeyValue, mvccpb.createKeyValue());
    if (list.add(keysOnly ? JSON.stringify(nameOf(stored.key)) : entryJson(decodeEntry(stored))))
      yield;
  }
}
