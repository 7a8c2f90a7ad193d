/** /timeline, /deletions and /deleted-keys: the past changes of many keys. */

import {
  ALL_KEYS,
  badRequest,
  bytesListField,
  type Calls,
  entryOptions,
  isStaleRead,
  jsonReply,
  jsonResponse,
  linearize,
  ofPrefix,
  openView,
  parameter,
  permittedParts,
  revisionTimesOf,
  route,
  schema,
  timeJson,
  withLists,
} from "@kvorum/feature-kit";
import { readDeletedEntries, readDeletions, readTimeline } from "../data/past-changes.ts";
import { decodeCursor, encodeCursor } from "../http/cursor.ts";
import { afterOf, beforeOf, since, until } from "../http/times.ts";
import { DEFAULT_PAGE_ITEMS, MAX_SAMPLE_ITEMS, MAX_SORTED_PAGE_ITEMS } from "../limits.ts";

const selection = {
  prefix: parameter.bytes("Only keys that start with this prefix."),
  limit: parameter.integer(
    `The most items in a page. Default: ${DEFAULT_PAGE_ITEMS}.`,
    1,
    MAX_SORTED_PAGE_ITEMS,
  ),
  permitted: parameter.boolean("Omit the keys that the caller may not read, instead of failing."),
  ...schema.consistencyParameters,
};
const cursor = parameter.bytes(
  "The `cursor` of the previous page. Repeat the other parameters unchanged.",
);

async function openSelection(calls: Calls, query: parameter.Query<typeof selection>) {
  const { prefix, limit = DEFAULT_PAGE_ITEMS, stale, maxStale } = query;
  let intervals = [prefix === undefined ? ALL_KEYS : ofPrefix(prefix)];
  if (query.permitted === true) {
    if (!isStaleRead(calls, query)) await linearize(calls);
    intervals = await permittedParts(calls, intervals[0]!);
  }
  const { revision } = await openView(calls, intervals, { stale, maxStale });
  return { intervals, limit, revision };
}

const compactedAt = ({ host }: Calls): number => Math.max(0, host.replica.compactRevision);

export const getTimeline = route({
  id: "getTimeline",
  method: "GET",
  path: "/timeline",
  summary: "List the changes under a prefix since the last compaction, newest first",
  query: {
    ...selection,
    before: parameter.integer("Only changes before this revision.", 1),
    until,
    since,
    cursor,
    previous: parameter.boolean("Add the entry that each change replaced, or null."),
    values: parameter.boolean("With false, changes have `size` instead of a value."),
    maxValueBytes: parameter.integer("Changes with a longer value have `size` instead.", 0),
  },
  responses: {
    200: jsonResponse(
      "A page. Only a null `cursor` marks the last one",
      schema.object({
        revision: schema.integer,
        compactedAt: schema.integer,
        cursor: schema.nullable(schema.string),
        changes: schema.array(schema.ref("Change")),
      }),
    ),
  },
  async handle({ query, exchange, calls, output }) {
    const { revision, ...selected } = await openSelection(calls, query);
    const newest = { revision: revision + 1, key: ALL_KEYS.start };
    const wanted = query.cursor
      ? decodeCursor(query.cursor)
      : { ...newest, revision: beforeOf({ query, exchange, calls }) ?? newest.revision };
    const before = wanted.revision > revision ? newest : wanted;
    const job = readTimeline(calls, {
      ...selected,
      ...entryOptions(query),
      previous: query.previous === true,
      before,
      after: afterOf({ query, exchange, calls }) ?? 0,
      revisionTimes: revisionTimesOf(calls.host),
    });
    const { changes, next } = await output.budget.withPageSlot(() => calls.host.runSliced(job));
    const members = {
      revision,
      compactedAt: compactedAt(calls),
      cursor: next && encodeCursor(next.revision, next.key),
    };
    return jsonReply(200, withLists(members, { changes }));
  },
});

export const listDeletions = route({
  id: "listDeletions",
  method: "GET",
  path: "/deletions",
  summary: "List the deletions that can still be undone, newest first",
  query: {
    ...selection,
    before: parameter.integer("Only deletions before this revision.", 1),
    until,
  },
  responses: {
    200: jsonResponse(
      `A page. A deletion lists its first ${MAX_SAMPLE_ITEMS} keys. \`before\` is the parameter for the next page, or null after the last`,
      schema.object({
        revision: schema.integer,
        compactedAt: schema.integer,
        before: schema.nullable(schema.integer),
        deletions: schema.array(
          schema.object(
            { revision: schema.integer, count: schema.integer },
            { ...schema.bytesList("keys"), time: schema.time },
          ),
        ),
      }),
    ),
  },
  async handle({ query, exchange, calls, output }) {
    const selected = await openSelection(calls, query);
    const { revision } = selected;
    const before = beforeOf({ query, exchange, calls }) ?? revision + 1;
    const job = readDeletions(calls, { ...selected, before });
    const { deletions, next } = await output.budget.withPageSlot(() => calls.host.runSliced(job));
    return jsonReply(200, {
      revision,
      compactedAt: compactedAt(calls),
      before: next,
      deletions: deletions.map(({ keys, ...rest }) => ({
        ...rest,
        time: timeJson(revisionTimesOf(calls.host), rest.revision),
        ...bytesListField("keys", keys),
      })),
    });
  },
});

export const listDeletedKeys = route({
  id: "listDeletedKeys",
  method: "GET",
  path: "/deleted-keys",
  summary: "List the last entries of the keys that one revision deleted and that are still absent",
  query: {
    ...selection,
    deletedAt: parameter.integer("The revision of the deletion. Required.", 1),
    cursor,
  },
  responses: {
    200: jsonResponse(
      "A page in byte order. Only a null `cursor` marks the last one",
      schema.object({
        revision: schema.integer,
        cursor: schema.nullable(schema.string),
        entries: schema.array(schema.entry),
      }),
    ),
  },
  async handle({ query, calls, output }) {
    const { deletedAt } = query;
    if (deletedAt === undefined) throw badRequest("deletedAt is required");
    const start = query.cursor ? decodeCursor(query.cursor).key : ALL_KEYS.start;
    const selected = await openSelection(calls, query);
    const job = readDeletedEntries(calls, { ...selected, deletedAt, start });
    const { entries, next } = await output.budget.withPageSlot(() => calls.host.runSliced(job));
    const members = { revision: selected.revision, cursor: next && encodeCursor(deletedAt, next) };
    return jsonReply(200, withLists(members, { entries }));
  },
});
