/**
 * Builds one page of keys. With a delimiter, the cost depends on the page size and not on the
 * number of keys under the listed prefixes.
 */

import {
  asBuffer,
  type Calls,
  checkReadable,
  type EntryOptions,
  entryJson,
  type Interval,
  intersect,
  ofPrefix,
  type ResponseOutput,
} from "@kvorum/feature-kit";
import type * as mvccpb from "@kvorum/proto/mvccpb";
import { MEDIUM_MESSAGE_BYTES } from "@kvorum/server/extension";
import { MAX_PAGE_BYTES, SMALL_PAGE_BYTES } from "../limits.ts";

export interface PageRequest extends EntryOptions {
  /**
   * The intervals to list, sorted and disjoint. The caller must have authorized them with
   * `openView`.
   */
  readonly intervals: readonly Interval[];
  readonly revision: number;
  /** The first key that the page may contain. */
  readonly start: Uint8Array;
  readonly limit: number;
  readonly maxBytes?: number;
  /** Keys that contain `delimiter` at or after `offset` are collapsed into a prefix. */
  readonly grouping?: { readonly delimiter: Uint8Array; readonly offset: number } | undefined;
}

export interface Page {
  /** Each entry as serialized JSON. */
  readonly entries: readonly string[];
  readonly prefixes: readonly Uint8Array[];
  readonly bytes: number;
  /** The start of the next page, or null after the last page. */
  readonly next: Uint8Array | null;
}

/** @throws Problem */
export async function readPage(
  calls: Calls,
  { budget }: ResponseOutput,
  request: PageRequest,
): Promise<Page> {
  const { maxBytes = MAX_PAGE_BYTES } = request;
  const build = (page: PageRequest) => calls.host.runSliced(buildPage(calls, page));
  /** Returns the page, or else the size to wait for. */
  const buildIfAdmitted = async (): Promise<Page | number> => {
    if (budget.admits(maxBytes)) return await build(request);
    // Find the size by stopping early. Below that limit, the page is complete.
    const page = await build({ ...request, maxBytes: Math.min(maxBytes, MEDIUM_MESSAGE_BYTES) });
    if (page.bytes >= MEDIUM_MESSAGE_BYTES) return maxBytes;
    return page.bytes < SMALL_PAGE_BYTES || budget.admits(page.bytes) ? page : page.bytes;
  };
  const outcome = await budget.withPageSlot(buildIfAdmitted, 0);
  if (typeof outcome !== "number") return outcome;
  return await budget.withPageSlot(() => build(request), outcome);
}

function* buildPage(calls: Calls, request: PageRequest): Generator<void, Page> {
  const { grouping, limit, maxBytes = MAX_PAGE_BYTES, revision } = request;
  const entries: string[] = [];
  const prefixes: Uint8Array[] = [];
  let bytes = 0;
  let start: Uint8Array | null = request.start;
  const isFull = (): boolean => entries.length + prefixes.length >= limit || bytes >= maxBytes;
  const folderLength = (key: Uint8Array): number => {
    const at = grouping ? asBuffer(key).indexOf(grouping.delimiter, grouping.offset) : -1;
    return at < 0 ? 0 : at + grouping!.delimiter.length;
  };
  const add = (stored: mvccpb.KeyValue): boolean => {
    if (isFull() || folderLength(stored.key) > 0) return false;
    const entry = JSON.stringify(entryJson(stored, request));
    entries.push(entry);
    bytes += entry.length;
    return true;
  };
  for (const interval of request.intervals) {
    while (start !== null) {
      checkReadable(calls, revision);
      const { keys } = calls.host.replica;
      const rest = intersect(interval, { start, end: null });
      const found = rest && keys.seek(rest, revision);
      if (found === null) break;
      const { key } = found;
      if (!found.exists) start = key;
      else if (isFull()) return { entries, prefixes, bytes, next: key };
      else if (folderLength(key) > 0) {
        const prefix = key.slice(0, folderLength(key));
        prefixes.push(prefix);
        bytes += prefix.length;
        start = ofPrefix(prefix).end;
      } else
        start = keys.visitEntries({ start: key, end: interval.end }, revision, add) ?? interval.end;
      yield;
    }
  }
  return { entries, prefixes, bytes, next: null };
}
