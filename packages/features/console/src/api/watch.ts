/** Streams events from GET /watch. Uses fetch, because EventSource cannot send a token. */

import { createParser, type EventSourceMessage } from "eventsource-parser";
import type { Query } from "../text/bytes.ts";
import { readText, request, sleep } from "./client.ts";
import { parseJson } from "./json.ts";
import { Problem } from "./problem.ts";
import type { Change, Entry } from "./types.ts";

const RECONNECT_DELAY_MS = 1000;
/** A member sends a progress event after 15 idle seconds. */
const IDLE_TIMEOUT_MS = 25_000;

export interface WatchHandlers {
  /**
   * Receives all changes of one revision. Each revision is delivered exactly once and in order,
   * even across reconnections.
   */
  onChanges(changes: readonly Change[], revision: number): void;
  /** With `snapshot: true`, receives all entries. They replace any earlier state. */
  onSnapshot?(entries: readonly Entry[], revision: number): void;
  onConnection?(isConnected: boolean): void;
}

/**
 * Watches for changes until `signal` is aborted, and resumes after transient failures. Browsers
 * allow six connections per origin, so a page should keep at most one watch open.
 * @throws Problem if the watch cannot continue, for example after a compaction.
 */
export async function watch(
  query: Query,
  handlers: WatchHandlers,
  signal: AbortSignal,
): Promise<void> {
  const position = { id: "" };
  while (!signal.aborted) {
    try {
      const headers = position.id === "" ? {} : { "Last-Event-ID": position.id };
      const options = { query, headers, signal, retries: false, timeoutMs: IDLE_TIMEOUT_MS };
      const parser = createParser({ onEvent: eventHandler(handlers, position) });
      await readText(await request("GET", "watch", options), (text) => parser.feed(text));
    } catch (error) {
      if (signal.aborted) return;
      // After a 401 in the stream, the next request prompts for a sign-in.
      if (!(error instanceof Problem && (error.isTransient || error.needsSignIn))) throw error;
    }
    handlers.onConnection?.(false);
    await sleep(RECONNECT_DELAY_MS, signal);
  }
}

interface EventData {
  readonly revision: number;
  readonly more?: boolean;
  readonly changes: Change[];
  readonly entries: Entry[];
}

/**
 * Creates the event handler for one connection. If the connection closes, any incomplete revision
 * or snapshot is discarded.
 */
function eventHandler(handlers: WatchHandlers, position: { id: string }) {
  let parts: Change[][] = [];
  let snapshot: Entry[][] | null = null;
  return ({ event, data, id }: EventSourceMessage): void => {
    if (event === "problem") throw new Problem(JSON.parse(data));
    const { revision, more, changes, entries } = parseJson<EventData>(data);
    position.id = id ?? position.id;
    if (event === "reset") snapshot = [];
    if (event === "entries") snapshot?.push(entries);
    if (event === "ready") {
      if (snapshot !== null) handlers.onSnapshot?.(snapshot.flat(), revision);
      snapshot = null;
      handlers.onConnection?.(true);
    }
    if (event !== "change") return;
    parts.push(changes);
    if (more) return;
    handlers.onChanges(parts.flat(), revision);
    parts = [];
  };
}
