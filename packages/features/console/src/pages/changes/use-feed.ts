import { useEffect, useMemo, useState } from "preact/hooks";
import type { Change } from "../../api/types.ts";
import { watch } from "../../api/watch.ts";
import { readableRevisions } from "../keys/data/store.ts";

export const MAX_ITEMS = 5000;
/** The feed starts this many revisions in the past. */
const BACKLOG_REVISIONS = 200;
/** A value that is longer than this is fetched only when the user selects its change. */
const MAX_VALUE_BYTES = 512;
/** Changes are rendered in batches, so that a busy cluster cannot freeze the page. */
const RENDER_INTERVAL_MS = 200;

export interface FeedItem {
  readonly id: string;
  readonly change: Change;
  /**
   * When the browser received the change. Null for changes from the backlog, because the store
   * keeps no timestamps.
   */
  readonly receivedAt: Date | null;
}

export interface Feed {
  /** Newest first. */
  readonly items: readonly FeedItem[];
  readonly state: "connecting" | "live" | "paused" | "failed";
  readonly error: unknown;
  clear(): void;
  restart(): void;
}

/**
 * Streams the changes under `prefix`. Pausing closes the stream. Resuming continues after the last
 * received revision, so no change is missed.
 */
export function useFeed(prefix: string, isPaused: boolean): Feed {
  const [, render] = useState({});
  const [restarts, setRestarts] = useState(0);
  const feed = useMemo(
    () => ({
      items: [] as FeedItem[],
      after: undefined as number | undefined,
      isConnected: false,
      error: undefined as unknown,
    }),
    [prefix, restarts],
  );
  const update = (fields: Partial<typeof feed>) => {
    Object.assign(feed, fields);
    render({});
  };
  useEffect(() => {
    if (isPaused) return;
    const controller = new AbortController();
    const { signal } = controller;
    let pending: FeedItem[] = [];
    const flush = () => {
      if (pending.length > 0)
        update({ items: pending.reverse().concat(feed.items).slice(0, MAX_ITEMS) });
      pending = [];
    };
    const follow = async () => {
      const { oldest, newest } = await readableRevisions(signal);
      feed.after ??= Math.max(oldest, newest - BACKLOG_REVISIONS);
      const onChanges = (changes: readonly Change[], revision: number) => {
        if (signal.aborted) return;
        const receivedAt = revision > newest ? new Date() : null;
        for (const change of changes.slice(-MAX_ITEMS))
          pending.push({ id: `${revision} ${change.key}`, change, receivedAt });
        feed.after = revision;
        // Limit the pending changes here, because browsers throttle the render timer in a
        // background tab.
        if (pending.length > 2 * MAX_ITEMS) pending = pending.slice(-MAX_ITEMS);
      };
      const query = { prefix, after: feed.after, permitted: true, maxValueBytes: MAX_VALUE_BYTES };
      await watch(
        query,
        { onChanges, onConnection: (isConnected) => update({ isConnected }) },
        signal,
      );
    };
    update({ isConnected: false, error: undefined });
    follow().catch((error: unknown) => signal.aborted || update({ error }));
    const timer = setInterval(flush, RENDER_INTERVAL_MS);
    return () => {
      controller.abort();
      clearInterval(timer);
      flush();
    };
  }, [feed, isPaused]);
  const { items, error, isConnected } = feed;
  return {
    items,
    error,
    state:
      (error !== undefined && "failed") ||
      (isPaused && "paused") ||
      (isConnected ? "live" : "connecting"),
    clear: () => update({ items: [] }),
    restart: () => setRestarts(restarts + 1),
  };
}
