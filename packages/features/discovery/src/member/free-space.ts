/** Publishes a checker's free memory, so that clients of the v3 API know when the catalog is full. */

import type { Timers } from "@kvorum/base";
import type { CatalogView, FreeSpace } from "@kvorum/catalog";
import { Wakeup } from "../wakeup.ts";

/** Covers the registrations that are committed before clients see a new value. */
const RESERVE_BYTES = 32 * 1024;
/** A reload can free a scope without any notification. */
const POLL_INTERVAL_MS = 5000;

/** Calls `publish` whenever the rounded values change, and repeats a call that returns false. */
export async function publishFreeSpace(
  view: CatalogView,
  timers: Timers,
  signal: AbortSignal,
  publish: (space: FreeSpace | undefined) => Promise<boolean>,
): Promise<void> {
  const wakeup = new Wakeup(timers);
  const unsubscribe = view.subscribe(() => wakeup.notify());
  for (let published = "[]"; !signal.aborted; await wakeup.wait(signal, POLL_INTERVAL_MS)) {
    const entries = Object.entries(view.freeSpace()).map(([key, bytes]) => [key, round(bytes)]);
    const text = JSON.stringify(entries);
    if (text === published) continue;
    if (await publish(entries.length === 0 ? undefined : Object.fromEntries(entries)))
      published = text;
  }
  unsubscribe();
}

/** Rounds down to a power of two, so that few registrations cause a write. */
function round(bytes: number): number {
  const usableBytes = bytes - RESERVE_BYTES;
  return usableBytes < 1024 ? 0 : 2 ** Math.floor(Math.log2(usableBytes));
}
