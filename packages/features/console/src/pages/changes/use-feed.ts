import { useEffect, useMemo, useState } from "preact/hooks";
import { read } from "../../api/staleness.ts";
import type { Change } from "../../api/types.ts";
import { watch } from "../../api/watch.ts";
import type { Query } from "../../text/bytes.ts";

const MAX_ITEMS = 5000;
/** Past changes per request. */
const PAGE_ITEMS = 500;
/** A value that is longer than this is fetched only when the user selects its change. */
const MAX_VALUE_BYTES = 512;
/** Changes are rendered in batches, so that a busy cluster cannot freeze the page. */
const RENDER_INTERVAL_MS = 200;

export interface FeedItem {
  readonly id: string;
  readonly change: Change;
  /** When the browser received a live change. Null for a past change, which has a `time` instead. */
  readonly receivedAt: Date | null;
}

export interface Feed {
  /** Newest first. */
  readonly items: readonly FeedItem[];
  /** While `browsing`, older changes have displaced the newest, and the feed is not followed. */
  readonly state: "connecting" | "live" | "paused" | "browsing" | "failed";
  readonly hasOlder: boolean;
  loadOlder(): Promise<void>;
  readonly error: unknown;
  clear(): void;
  restart(): void;
}

const itemOf = (change: Change, receivedAt: Date | null): FeedItem => ({
  id: `${change.revision} ${change.key}`,
  change,
  receivedAt,
});

async function readPast(prefix: string, position: Query, signal?: AbortSignal) {
  const query = { prefix, permitted: true, limit: PAGE_ITEMS, maxValueBytes: MAX_VALUE_BYTES };
  const { revision, cursor, changes } = await read<{
    revision: number;
    cursor: string | null;
    changes: Change[];
  }>("timeline", { ...query, ...position }, signal);
  const items = changes.map((change) => itemOf(change, null));
  return { revision, items, older: cursor === null ? null : { cursor } };
}

/** Keeps the newest changes, in whole revisions if possible, and returns where the others start. */
function truncate(items: readonly FeedItem[]) {
  const { revision } = items[MAX_ITEMS]!.change;
  const whole = items.findIndex(({ change }) => change.revision === revision);
  return { items: items.slice(0, whole || MAX_ITEMS), older: { before: revision + 1 } };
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
      /** The query for the next page of past changes, or null if there is none. */
      older: null as Query | null,
      isBrowsing: false,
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
    if (isPaused || feed.isBrowsing) return;
    const controller = new AbortController();
    const { signal } = controller;
    let pending: FeedItem[] = [];
    const flush = () => {
      if (pending.length === 0 || feed.isBrowsing) return;
      const items = pending.reverse().concat(feed.items);
      update(items.length > MAX_ITEMS ? truncate(items) : { items });
      pending = [];
    };
    const follow = async () => {
      if (feed.after === undefined) {
        const { revision, items, older } = await readPast(prefix, {}, signal);
        if (signal.aborted) return;
        update({ after: revision, items, older });
      }
      const onChanges = (changes: readonly Change[], revision: number) => {
        if (signal.aborted) return;
        const receivedAt = new Date();
        // One change more than the list holds makes `flush` record that there are older changes.
        for (const change of changes.slice(-MAX_ITEMS - 1))
          pending.push(itemOf(change, receivedAt));
        feed.after = revision;
        // Limit the pending changes here, because browsers throttle the render timer in a
        // background tab.
        if (pending.length > 2 * MAX_ITEMS) pending = pending.slice(-MAX_ITEMS - 1);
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
  }, [feed, isPaused, feed.isBrowsing]);
  const loadOlder = async () => {
    const position = feed.older;
    const page = await readPast(prefix, position!);
    // Live changes may have displaced the end of the list, so that the page no longer follows it.
    if (feed.older !== position && !feed.isBrowsing) {
      update({ isBrowsing: true });
      return await loadOlder();
    }
    const known = new Set(feed.items.map(({ id }) => id));
    const items = feed.items.concat(page.items.filter(({ id }) => !known.has(id)));
    const isBrowsing = feed.isBrowsing || items.length > MAX_ITEMS;
    update({ items: items.slice(-MAX_ITEMS), older: page.older, isBrowsing });
  };
  const { items, error, isConnected } = feed;
  return {
    items,
    error,
    state:
      (error !== undefined && "failed") ||
      (feed.isBrowsing && "browsing") ||
      (isPaused && "paused") ||
      (isConnected ? "live" : "connecting"),
    hasOlder: feed.older !== null,
    loadOlder,
    clear: () => update({ items: [], older: { before: (feed.after ?? 0) + 1 } }),
    restart: () => setRestarts(restarts + 1),
  };
}
