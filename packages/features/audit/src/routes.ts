/** `GET /api/v1/audit`: searches this member's log, for the console. */

import { bytesToLatin1, bytesToUtf8, type Clock } from "@kvorum/base";
import {
  type ApiFeature,
  badRequest,
  type Calls,
  jsonReply,
  jsonResponse,
  type Parameter,
  parameter,
  requireTimeOf,
  route,
  Slots,
} from "@kvorum/feature-kit";
import { VERBS } from "./event.ts";
import { MAX_CONCURRENT_SEARCHES } from "./limits.ts";
import { hexId } from "./output/format.ts";
import type { LogFile } from "./output/log-file.ts";
import { type Change, type Cursor, search } from "./output/search.ts";

const DEFAULT_LIMIT = 100;
const CURSOR = /^([0-9]{1,20})-([0-9]{1,15})$/;

const cursor: Parameter<Cursor> = {
  description: "The `next` of the previous response.",
  expected: "the `next` of a response",
  schema: { type: "string", pattern: CURSOR.source },
  parse([value]) {
    const [, inode, offset] = CURSOR.exec(value!.toString("latin1")) ?? [];
    return inode === undefined ? undefined : { inode, offset: Number(offset) };
  },
};

/** A restore reuses revisions, so a change is also identified by its time. */
function changeOf(
  { host }: Calls,
  { key, revision }: { key?: Uint8Array; revision?: number },
): Change | undefined {
  if (key === undefined && revision === undefined) return undefined;
  if (key === undefined || revision === undefined) throw badRequest("give both key and revision");
  return { ...requireTimeOf(host, revision), key: bytesToLatin1(key), revision };
}

export function auditFeature(log: {
  path: string;
  file: Pick<LogFile, "rotatedPaths">;
  member: string;
  clock: Clock;
}): ApiFeature {
  const searches = new Slots(MAX_CONCURRENT_SEARCHES, log.clock);
  const searchRoute = route({
    id: "searchAuditLog",
    method: "GET",
    path: "/audit",
    summary: "Search this member's audit log, newest records first",
    needsRoot: true,
    query: {
      user: parameter.bytes("Only the records of this user, including failed logins."),
      verb: parameter.choice("Only the records with this verb.", ...VERBS),
      prefix: parameter.bytes(
        "Only the records whose keys or ranges include a key with this prefix.",
      ),
      lease: parameter.leaseId("Only the records that name this lease."),
      failed: parameter.boolean("Only the requests that failed, or only those that succeeded."),
      reads: parameter.boolean(
        "With false, omit successful reads and watches, and searches of this log.",
      ),
      revision: parameter.integer("With `key`, only the write that made this change.", 1),
      key: parameter.bytes("The key that changed at `revision`."),
      limit: parameter.integer(`The maximum number of records. Default ${DEFAULT_LIMIT}.`, 1, 1000),
      cursor,
    },
    responses: {
      200: jsonResponse("The records. A page may be short, or empty, and still have a `next`.", {
        type: "object",
        required: ["member", "records", "next"],
        properties: {
          member: { type: "string" },
          records: { type: "array", items: { type: "object" } },
          next: { type: ["string", "null"] },
        },
      }),
    },
    audit: () => ({ verb: "admin" }),
    async handle({ calls, output, query }) {
      const filter = {
        user: query.user && bytesToUtf8(query.user),
        verb: query.verb,
        prefix: query.prefix && bytesToLatin1(query.prefix),
        lease: query.lease === undefined ? undefined : hexId(query.lease),
        isFailed: query.failed,
        omitsReads: query.reads === false,
        change: changeOf(calls, query),
      };
      const limit = query.limit ?? DEFAULT_LIMIT;
      const { records, next } = await searches.run(output, async () => {
        calls.throwIfCanceled();
        const backups = await log.file.rotatedPaths();
        const paths = [log.path, ...backups.filter((path) => !path.endsWith(".gz"))];
        return await search(paths, { filter, limit, cursor: query.cursor ?? null });
      });
      return jsonReply(200, {
        member: log.member,
        records,
        next: next && `${next.inode}-${next.offset}`,
      });
    },
  });
  return { name: "audit", routes: [searchRoute] };
}
