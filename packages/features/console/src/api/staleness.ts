/** Reads keys from the member's local copy while it has no leader, instead of failing. */

import { signal } from "@preact/signals";
import type { Query } from "../text/bytes.ts";
import { get } from "./client.ts";

/** True while `read` returns local data. A page that uses `read` must then say so. */
export const isStale = signal(false);

let leaderLost = new AbortController();

export function setStale(value: boolean): void {
  if (value === isStale.peek()) return;
  isStale.value = value;
  if (value) leaderLost.abort();
  else leaderLost = new AbortController();
}

/** Like `get`, for the routes that accept `stale`. */
export async function read<Result>(
  path: string,
  query: Query,
  signal?: AbortSignal,
): Promise<Result> {
  const lost = leaderLost.signal;
  if (!lost.aborted) {
    try {
      return await get(path, query, signal ? AbortSignal.any([signal, lost]) : lost);
    } catch (error) {
      if (!lost.aborted) throw error;
    }
  }
  return await get(path, { ...query, stale: true }, signal);
}
