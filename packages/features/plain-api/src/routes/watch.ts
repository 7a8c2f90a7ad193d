/** /watch and /changes: follow changes as Server-Sent Events or by long polling. */

import {
  ALL_KEYS,
  badRequest,
  type Calls,
  type EntryOptions,
  entryOptions,
  type Interval,
  jsonReply,
  jsonResponse,
  ofKey,
  ofPrefix,
  openView,
  Problem,
  parameter,
  permittedParts,
  type ResponseOutput,
  route,
  schema,
  union,
  withLists,
} from "@kvorum/feature-kit";
import { ChangeFeed, type FeedItem, resumeProblem } from "../data/change-feed.ts";
import { type PageRequest, readPage } from "../data/listing.ts";
import { beginEventStream, EVENT_STREAM_TYPE, event } from "../http/event-stream.ts";
import { afterOf, since } from "../http/times.ts";
import {
  MAX_EVENT_BYTES,
  MAX_PAGE_BYTES,
  MAX_PAGE_ITEMS,
  MAX_POLLED_REVISION_BYTES,
  MAX_WAIT_MS,
  MAX_WATCH_PREFIXES,
  PROGRESS_INTERVAL_MS,
} from "../limits.ts";

const followed = {
  key: parameter.bytes("Follow this key."),
  prefix: parameter.bytesList(
    "Follow the keys with this prefix. May be repeated.",
    MAX_WATCH_PREFIXES,
  ),
  after: parameter.integer(
    "Report the changes after this revision. Default: the current revision.",
    0,
  ),
  since,
  previous: parameter.boolean("Add the previous entry to each change."),
  values: parameter.boolean("With false, changes have `size` instead of a value."),
  maxValueBytes: parameter.integer("Changes with a longer value have `size` instead.", 0),
  permitted: parameter.boolean("Omit the keys that the caller may not read, instead of failing."),
};

async function followedIntervals(calls: Calls, query: parameter.Query<typeof followed>) {
  const intervals = intervalsOf(query);
  if (query.permitted !== true) return intervals;
  const parts = (await Promise.all(intervals.map((one) => permittedParts(calls, one)))).flat();
  if (parts.length === 0) throw new Problem("PermissionDenied", "none of these keys is readable");
  return parts;
}

function intervalsOf({ key, prefix }: parameter.Query<typeof followed>): Interval[] {
  if (prefix !== undefined && key === undefined) return union(prefix.map(ofPrefix));
  if (key?.length && prefix === undefined) return [ofKey(key)];
  throw badRequest("give either key or prefix; an empty prefix follows every key");
}

export const watch = route({
  id: "watch",
  method: "GET",
  path: "/watch",
  summary: "Stream changes as Server-Sent Events",
  query: {
    ...followed,
    snapshot: parameter.boolean("Send the current entries first, unless the stream can resume."),
  },
  headers: { "Last-Event-ID": "Resume after this revision. Overrides `after`." },
  responses: {
    200: {
      description: "The events ready, change, progress, reset, entries and problem",
      content: { "text/event-stream": schema.string },
    },
  },
  isLongLived: () => true,
  isEventStream: true,
  async handle({ query, exchange, calls, output }) {
    const intervals = await followedIntervals(calls, query);
    const { revision: current } = await openView(calls, intervals);
    const resumeFrom =
      lastEventId(exchange.header("last-event-id")) ?? afterOf({ query, exchange, calls });
    const problem = resumeFrom === undefined ? null : resumeProblem(calls, resumeFrom, current);
    if (problem !== null && query.snapshot !== true) throw problem;
    if (exchange.method === "HEAD")
      return { status: 200, contentType: EVENT_STREAM_TYPE, body: "" };
    beginEventStream(exchange, output, current);
    const canResume = resumeFrom !== undefined && problem === null;
    const after = canResume ? resumeFrom : current;
    const options = entryOptions(query);
    if (query.snapshot === true && !canResume)
      await sendSnapshot(calls, output, intervals, current, options);
    await sendChanges(
      calls,
      output,
      new ChangeFeed(calls, {
        ...options,
        previous: query.previous,
        intervals,
        after,
        memory: output,
      }),
      after,
    );
    return null;
  },
});

function lastEventId(header: string | undefined): number | undefined {
  if (!header) return undefined;
  if (!/^\d{1,15}$/.test(header)) throw badRequest("Last-Event-ID must be a revision");
  return Number(header);
}

async function sendSnapshot(
  calls: Calls,
  output: ResponseOutput,
  intervals: readonly Interval[],
  revision: number,
  options: EntryOptions,
): Promise<void> {
  // Clear the event ID, so that an interrupted snapshot restarts from the beginning.
  await output.write(event("reset", JSON.stringify({ revision }), ""));
  // A separate function, so that a stream does not retain a page's entries while it waits.
  const sendPage = async (start: Uint8Array) => {
    // A slow client must not keep reading after its permission has been revoked.
    await openView(calls.detached(), intervals, { revision, stale: true });
    const request: PageRequest = {
      ...options,
      intervals,
      revision,
      start,
      limit: MAX_PAGE_ITEMS,
      maxBytes: MAX_EVENT_BYTES,
    };
    const { entries, next } = await readPage(calls, output, request);
    if (entries.length === 0) return { next };
    return { next, written: output.write(event("entries", withLists({ revision }, { entries }))) };
  };
  for (let start: Uint8Array | null = ALL_KEYS.start; start !== null;) {
    const { next, written } = await sendPage(start);
    await written;
    start = next;
  }
}

async function sendChanges(
  calls: Calls,
  output: ResponseOutput,
  feed: ChangeFeed,
  after: number,
): Promise<void> {
  const { clock, timers } = calls.host;
  let sentMs = clock.monotonicMs();
  const checkIdle = (): void => {
    const idleMs = clock.monotonicMs() - sentMs;
    if (idleMs >= PROGRESS_INTERVAL_MS) feed.requestProgress();
    timer = timers.after(PROGRESS_INTERVAL_MS - (idleMs % PROGRESS_INTERVAL_MS), checkIdle);
  };
  let timer = timers.after(PROGRESS_INTERVAL_MS, checkIdle);
  let preamble = event("ready", JSON.stringify({ revision: after }), after);
  // A separate function, so that an idle stream does not retain its last event.
  const send = (batch: readonly FeedItem[]) => output.write(preamble + batch.map(eventOf).join(""));
  try {
    for await (const batch of feed.batches()) {
      if (preamble === "" && batch.length === 0) continue;
      await send(batch);
      preamble = "";
      sentMs = clock.monotonicMs();
    }
  } finally {
    timer.cancel();
  }
}

/** Only the last part of a revision has an ID, so that resuming never splits a transaction. */
function eventOf({ revision, changes, more }: FeedItem): string {
  if (changes.length === 0) return event("progress", JSON.stringify({ revision }), revision);
  if (more) return event("change", withLists({ revision, more }, { changes }));
  return event("change", withLists({ revision }, { changes }), revision);
}

export const poll = route({
  id: "getChanges",
  method: "GET",
  path: "/changes",
  summary: "Return changes in whole revisions, as soon as there are any",
  query: {
    ...followed,
    wait: parameter.duration("Wait this long for a change. Default: do not wait.", {
      maxMs: MAX_WAIT_MS,
    }),
  },
  responses: {
    200: jsonResponse(
      "The changes, which may be none. Pass `revision` as the next `after`",
      schema.object({ revision: schema.integer, changes: schema.array(schema.ref("Change")) }),
    ),
  },
  isLongLived: ({ wait }) => wait !== undefined,
  async handle({ query, exchange, calls, output }) {
    const intervals = await followedIntervals(calls, query);
    const { revision: current } = await openView(calls, intervals);
    const { wait = 0 } = query;
    const after = afterOf({ query, exchange, calls }) ?? current;
    const problem = resumeProblem(calls, after, current);
    if (problem !== null) throw problem;
    const feed = new ChangeFeed(calls, {
      ...entryOptions(query),
      previous: query.previous,
      intervals,
      after,
      memory: output,
    });
    const timer = calls.host.timers.after(wait, () => feed.finish());
    try {
      const { revision, changes } = await firstRevisions(feed, output);
      return jsonReply(200, withLists({ revision }, { changes }));
    } finally {
      timer.cancel();
    }
  },
});

/** Collects whole revisions until a batch is complete or a page is full. */
async function firstRevisions(
  feed: ChangeFeed,
  output: ResponseOutput,
): Promise<{ revision: number; changes: string[] }> {
  const result = { revision: 0, changes: [] as string[] };
  let bytes = 0;
  for await (const batch of feed.batches()) {
    for (const { revision, changes, more } of batch) {
      result.revision = revision;
      for (const change of changes) result.changes.push(change);
      const added = changes.reduce((sum, { length }) => sum + length, 0);
      bytes += added;
      if (!output.hold(added)) throw new Problem("TooManyRequests");
      if (bytes > MAX_POLLED_REVISION_BYTES)
        throw new Problem(
          "ResponseTooLarge",
          `revision ${revision} is too large for polling; stream it with GET /api/v1/watch`,
        );
      if (!more && bytes >= MAX_PAGE_BYTES) return result;
    }
    if (batch.at(-1)?.more === false) break;
  }
  return result;
}
