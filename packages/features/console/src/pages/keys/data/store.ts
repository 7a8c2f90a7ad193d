/** Reads of keys, ranges and history. */

import { byteLength } from "@kvorum/key-formats/bytes";
import { BULK_BYTES, BULK_KEYS } from "@kvorum/key-formats/limits";
import { signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { request } from "../../../api/client.ts";
import { type Resource, useResource } from "../../../api/hooks.ts";
import { isProblem } from "../../../api/problem.ts";
import { isStale, read } from "../../../api/staleness.ts";
import type { Change, Entry, RangePage } from "../../../api/types.ts";
import type { Query } from "../../../text/bytes.ts";
import { formatBytes, formatNumber } from "../../../text/format.ts";
import { SCAN_PAGE_KEYS, UNCHANGED_REFRESH_MS } from "./limits.ts";

export type FullEntry = Entry & { readonly value: string };

/** The latest revision returned by a poll or a write. */
export const storeRevision = signal(0);
/** The revision of the user's latest write. */
export const writtenRevision = signal(0);

export function noteWrite(revision: number): void {
  storeRevision.value = revision;
  writtenRevision.value = revision;
}

/** Like `useResource`, but also reloads when the store changes. */
export function useLiveResource<Data>(
  load: (signal: AbortSignal) => Promise<Data>,
  inputs: readonly unknown[],
): Resource<Data> {
  const resource = useResource(load, inputs, { refreshMs: UNCHANGED_REFRESH_MS });
  const seen = useRef(storeRevision.value);
  const isLoading = resource.data === undefined && resource.error === undefined;
  useEffect(() => {
    // Do not restart the first load. If it takes longer than the poll interval, it would never
    // finish.
    if (isLoading || seen.current === storeRevision.value) return;
    seen.current = storeRevision.value;
    resource.reload();
  }, [storeRevision.value, isLoading]);
  useEffect(() => {
    if ((resource.error ?? resource.refreshError) !== undefined) resource.reload();
  }, [isStale.value]);
  return resource;
}

/** Lists only the keys that the user may read. */
export function list(query: Query, signal?: AbortSignal): Promise<RangePage> {
  return read("range", { permitted: true, ...query }, signal);
}

/** Returns null if the key does not exist. */
export async function readKey(key: string, revision?: number, signal?: AbortSignal) {
  try {
    return await read<FullEntry>("keys", { key, revision, format: "json", times: true }, signal);
  } catch (error) {
    if (isProblem(error, "KeyNotFound")) return null;
    throw error;
  }
}

export interface HistoryPage {
  readonly compactedAt: number;
  readonly before: number | null;
  readonly changes: readonly Change[];
}

export function readHistory(key: string, query: Query, signal?: AbortSignal): Promise<HistoryPage> {
  return read("history", { key, ...query }, signal);
}

/** The oldest revision that has not been compacted, and the current one. */
export async function readableRevisions(signal: AbortSignal) {
  const probe = { limit: 1, values: false };
  const { revision: newest } = await list(probe, signal);
  try {
    await list({ ...probe, revision: 1 }, signal);
    return { oldest: 1, newest };
  } catch (error) {
    if (!isProblem(error, "Compacted")) throw error;
    return { oldest: error.document["compactedAt"] as number, newest };
  }
}

/** The oldest and the newest revision that may have been the current one at a time. */
export async function revisionsAt(time: Date): Promise<{ oldest: number; newest: number }> {
  const query = { at: time.toISOString(), permitted: true, limit: 1, values: false, stale: true };
  const { headers } = await request("GET", "range", { query }).catch((error: unknown) => {
    // The member's message names the query parameter, which the user does not see.
    const isFuture = isProblem(error, "BadRequest") && error.message.includes("in the future");
    throw isFuture ? new Error("This time is in the future, by the member's clock") : error;
  });
  const [oldest, newest] = headers.get("Kvorum-Possible-Revisions")!.split("-").map(Number);
  return { oldest: oldest!, newest: newest! };
}

type ReadPage = (query: Query) => Promise<RangePage>;

/** Yields the pages of a range, all at one revision. */
export async function* scan(query: Query, readPage: ReadPage): AsyncGenerator<RangePage> {
  let cursor: string | undefined;
  do {
    const page = await readPage({ limit: SCAN_PAGE_KEYS, ...query, cursor });
    yield page;
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined);
}

export const contentOf = (change: Change | undefined) =>
  change?.type === "put" ? change.value : undefined;

export const sizeOf = ({ size, value = "" }: Entry): number => size ?? byteLength(value);

/**
 * Reads all keys with a prefix.
 * @throws Error if the keys exceed the size limits of a bulk operation.
 */
export async function readAll(
  prefix: string,
  revision: number | undefined,
  readPage: ReadPage = list,
) {
  const entries: FullEntry[] = [];
  let bytes = 0;
  for await (const page of scan({ prefix, revision, count: true }, readPage)) {
    entries.push(...(page.entries as FullEntry[]));
    for (const entry of page.entries) bytes += entry.key.length + sizeOf(entry);
    if (page.count! > BULK_KEYS || bytes > BULK_BYTES) throw tooLarge();
    revision = page.revision;
  }
  return { entries, revision: revision! };
}

export function tooLarge(): Error {
  const limit = `${formatNumber(BULK_KEYS)} keys and ${formatBytes(BULK_BYTES)}`;
  return new Error(`The console handles at most ${limit} at a time. Select fewer keys.`);
}
