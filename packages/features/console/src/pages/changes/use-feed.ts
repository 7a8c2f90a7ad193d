import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { read } from "../../api/staleness.ts";
import type { Change } from "../../api/types.ts";
import { watch } from "../../api/watch.ts";
import { countFitting, type Revision, readRevisions, toRevision } from "./revisions.ts";

const MAX_CHANGES = 5000;
/** A value that is longer than this is fetched only when the user selects its change. */
const MAX_VALUE_BYTES = 512;
/** Changes are rendered in batches, so that a busy cluster cannot freeze the page. */
const RENDER_INTERVAL_MS = 200;

export interface Feed {
  /** Newest first. */
  readonly revisions: readonly Revision[];
  /** While `browsing`, older changes have displaced the newest, and the feed is not followed. */
  readonly state: "connecting" | "live" | "paused" | "browsing" | "failed";
  readonly hasOlder: boolean;
  loadOlder(): Promise<void>;
  readonly error: unknown;
  clear(): void;
  restart(): void;
}

function readPast(prefix: string, before?: number, signal?: AbortSignal) {
  const query = { prefix, permitted: true, maxValueBytes: MAX_VALUE_BYTES };
  return readRevisions((position) => read("timeline", { ...query, ...position }, signal), before);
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
      revisions: [] as readonly Revision[],
      after: undefined as number | undefined,
      /** The revisions before this one are not listed. Null if there are none. */
      before: null as number | null,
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
  // A layout effect stops the watch before "Paused" appears, so no change is added after that.
  useLayoutEffect(() => {
    if (isPaused || feed.isBrowsing) return;
    const controller = new AbortController();
    const { signal } = controller;
    let pending: Revision[] = [];
    let pendingChanges = 0;
    const flush = () => {
      if (pending.length === 0 || feed.isBrowsing) return;
      const all = pending.reverse().concat(feed.revisions);
      const revisions = all.slice(0, countFitting(all, MAX_CHANGES));
      const isCut = revisions.length < all.length;
      update({ revisions, before: isCut ? revisions.at(-1)!.revision : feed.before });
      [pending, pendingChanges] = [[], 0];
    };
    const follow = async () => {
      if (feed.after === undefined) {
        const { current, revisions, before } = await readPast(prefix, undefined, signal);
        if (signal.aborted) return;
        update({ after: current, revisions, before });
      }
      const onChanges = (changes: readonly Change[], revision: number) => {
        if (signal.aborted) return;
        feed.after = revision;
        if (changes.length === 0) return;
        pending.push(toRevision(changes, new Date()));
        pendingChanges += pending.at(-1)!.changes.length;
        // Limit the pending changes here, because browsers throttle the render timer in a
        // background tab.
        if (pendingChanges > 2 * MAX_CHANGES) flush();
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
    const position = feed.before;
    const page = await readPast(prefix, position!);
    // Live changes may have displaced the end of the list, so that the page no longer follows it.
    if (feed.before !== position) {
      update({ isBrowsing: true });
      return await loadOlder();
    }
    const all = feed.revisions.concat(page.revisions);
    const revisions = all.slice(-countFitting(all.toReversed(), MAX_CHANGES));
    const isBrowsing = feed.isBrowsing || revisions.length < all.length;
    update({ revisions, before: page.before, isBrowsing });
  };
  const { revisions, error, isConnected } = feed;
  return {
    revisions,
    error,
    state:
      (error !== undefined && "failed") ||
      (feed.isBrowsing && "browsing") ||
      (isPaused && "paused") ||
      (isConnected ? "live" : "connecting"),
    hasOlder: feed.before !== null,
    loadOlder,
    clear: () => update({ revisions: [], before: (feed.after ?? 0) + 1 }),
    restart: () => setRestarts(restarts + 1),
  };
}
