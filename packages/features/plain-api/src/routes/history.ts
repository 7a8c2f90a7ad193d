/** /history/{key}: the stored changes of one key, newest first. */

import {
  type Calls,
  deletionJson,
  type EntryOptions,
  entryJson,
  entryOptions,
  jsonReply,
  jsonResponse,
  ofKey,
  openView,
  parameter,
  revisionTimesOf,
  route,
  schema,
  withLists,
} from "@kvorum/feature-kit";
import { afterOf, beforeOf, since, until } from "../http/times.ts";
import { DEFAULT_PAGE_ITEMS, MAX_PAGE_BYTES, MAX_PAGE_ITEMS } from "../limits.ts";

export const getHistory = route({
  id: "getHistory",
  method: "GET",
  path: "/history/{key+}",
  summary: "List the changes of a key that have not been compacted, newest first",
  query: {
    limit: parameter.integer(
      `The most changes in a page. Default: ${DEFAULT_PAGE_ITEMS}.`,
      1,
      MAX_PAGE_ITEMS,
    ),
    before: parameter.integer("Only changes before this revision.", 1),
    until,
    since,
    values: parameter.boolean("With false, changes have `size` instead of a value."),
    maxValueBytes: parameter.integer("Changes with a longer value have `size` instead.", 0),
    ...schema.consistencyParameters,
  },
  responses: {
    200: jsonResponse(
      "A page. `before` is the parameter for the next page, or null after the last",
      schema.object({
        revision: schema.integer,
        compactedAt: schema.integer,
        before: schema.nullable(schema.integer),
        changes: schema.array(schema.ref("Change")),
      }),
    ),
  },
  async handle({ target: key, query, exchange, calls, output }) {
    const { revision } = await openView(calls, [ofKey(key)], query);
    const { limit = DEFAULT_PAGE_ITEMS } = query;
    const before = beforeOf({ query, exchange, calls }) ?? revision + 1;
    const job = readHistory(calls, key, {
      ...entryOptions(query),
      before: Math.min(before, revision + 1),
      after: afterOf({ query, exchange, calls }) ?? 0,
      limit,
      revisionTimes: revisionTimesOf(calls.host),
    });
    const { changes, next } = await output.budget.withPageSlot(() => calls.host.runSliced(job));
    const compactedAt = Math.max(0, calls.host.replica.compactRevision);
    return jsonReply(200, withLists({ revision, compactedAt, before: next }, { changes }));
  },
});

function* readHistory(
  calls: Calls,
  key: Uint8Array,
  page: EntryOptions & { before: number; after: number; limit: number },
) {
  const changes: string[] = [];
  let bytes = 0;
  for (let { before } = page; ; yield) {
    calls.throwIfCanceled();
    const change = calls.host.replica.keys.changeBefore(key, before);
    if (change === null || change.revision <= page.after) return { changes, next: null };
    if (changes.length === page.limit || bytes >= MAX_PAGE_BYTES) return { changes, next: before };
    const { revision, entry } = change;
    const json =
      entry === null
        ? deletionJson(key, revision, page)
        : { type: "put", ...entryJson(entry, page) };
    changes.push(JSON.stringify(json));
    bytes += changes.at(-1)!.length;
    before = revision;
  }
}
