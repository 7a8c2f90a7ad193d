/** Finds the author of each change in the audit log of the member that served it. */

import type { Session } from "@kvorum/feature-kit/command";
import { type Client, cluster } from "@kvorum/transport";
import type { Change } from "./changes.ts";
import { connect, endpointUrls, escapeBytes, StatusError } from "./plain-api.ts";

/** The most pages that one member is asked to search for one revision. */
const MAX_PAGES = 4;

export interface Author {
  /** Null for an anonymous client. */
  readonly user: string | null;
  /** The client's address and the member that served it. Null in a record of `--audit-applied`. */
  readonly remote: string | null;
  readonly member: string | null;
}

/** `noAuthor` has each member's reason if `author` is null. */
export interface Authorship {
  readonly author: Author | null;
  readonly noAuthor?: readonly string[];
}

interface Page {
  readonly member: string;
  readonly records: readonly { user?: string; remote?: string; member: string; api: string }[];
  readonly next: string | null;
}

/** Returns the author, or the reason why a member does not know it. */
type Search = (change: Change) => Promise<Author | string>;

/** Returns the author of each revision. One request makes all changes of a revision. */
export async function findAuthors(
  session: Session,
  client: Client,
  changes: readonly Change[],
): Promise<Map<number, Authorship>> {
  const { members } = await client.unary(cluster.memberList, {});
  const endpoints = await endpointUrls(session);
  // Credentials that the caller sends over TLS must not be sent without it.
  const isUsable = (url: string) => isSecure(url) || !endpoints.some(isSecure);
  const logs = members
    .map(({ ID, name, clientURLs }) => ({
      name: name || ID.toString(16),
      search: searchOf(session, name, clientURLs.filter(isUsable), endpoints),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const found = new Map<number, Authorship>();
  const samples = new Map(changes.map((change) => [change.revision, change]));
  session.progress.begin("searching the audit logs", samples.size);
  for (const [revision, change] of samples) {
    const results = await Promise.all(logs.map(({ search }) => search(change)));
    const authors = results.filter((result) => typeof result !== "string");
    const author = authors.find(({ member }) => member !== null) ?? authors[0];
    const noAuthor = logs.map(({ name }, i) => `${name} ${results[i]}`);
    found.set(revision, author === undefined ? { author: null, noAuthor } : { author });
    session.progress.at(found.size);
  }
  return found;
}

const isSecure = (url: string): boolean => /^(https|unixs):/.test(url);

/**
 * Tries the member's advertised URLs, and then the caller's endpoints, which may reach it through a
 * tunnel. A URL that has failed is not tried again, so that a dead member costs one timeout.
 */
function searchOf(
  session: Session,
  name: string,
  advertised: readonly string[],
  endpoints: readonly string[],
): Search {
  const urls = [...new Set([...advertised, ...endpoints])];
  let failure = "advertises no usable client URL";
  return async (change) => {
    for (; urls.length > 0; urls.shift()) {
      const url = urls[0]!;
      try {
        return await search(session, url, name, change);
      } catch (error) {
        session.signal.throwIfAborted();
        if (!(error instanceof Error)) throw error;
        if (!advertised.includes(url)) continue;
        if (error instanceof StatusError && error.code === "RevisionNotFound")
          return "has not applied the change";
        failure = reasonOf(error);
        if (error instanceof StatusError) urls.length = 0;
      }
    }
    return failure;
  };
}

async function search(session: Session, url: string, name: string, { key, revision }: Change) {
  const get = await connect(session, url);
  const path = `audit?key=${escapeBytes(key)}&revision=${revision}`;
  for (let [pages, cursor] = [0, ""]; pages < MAX_PAGES; pages++) {
    const { member: responder, records, next } = (await get<Page>(path + cursor)).json;
    if (responder !== name) throw new Error(`${url} leads to ${responder}`);
    const record = records.find(({ api }) => api !== "raft") ?? records[0];
    if (record !== undefined) {
      const { user = null, remote = null, member, api } = record;
      return { user, remote, member: api === "raft" ? null : member };
    }
    if (next === null) return "has no record";
    cursor = `&cursor=${encodeURIComponent(next)}`;
  }
  return "did not finish the search, because its log has too many records from that time";
}

function reasonOf(error: Error): string {
  if (!(error instanceof StatusError)) return `did not respond (${error.message})`;
  if (error.status === 401 || error.status === 403) return "requires the root role";
  if (error.code === "TimeUnknown") return "runs with --enable-revision-times=false";
  if (error.status === 404)
    return "has no audit log to search (see --audit-log-path and --enable-plain-api)";
  return `failed the search (${[error.message, error.code].join(" ").trim()})`;
}

export function authorText({ author }: Authorship): string {
  if (author === null) return "unknown";
  const { user, remote, member } = author;
  return [user ?? "(anonymous)", remote && `from ${remote}`, member && `via ${member}`]
    .filter(Boolean)
    .join(" ");
}

/** Returns the lines that explain the missing authors. Changes with the same reasons share them. */
export function explainMissing(found: ReadonlyMap<number, Authorship>): string[] {
  const groups = new Map<string, { reasons: readonly string[]; revisions: Set<number> }>();
  for (const [revision, { noAuthor: reasons }] of found) {
    if (reasons === undefined) continue;
    const group = groups.get(reasons.join()) ?? { reasons, revisions: new Set() };
    groups.set(reasons.join(), group);
    group.revisions.add(revision);
  }
  return [...groups.values()].flatMap(({ reasons, revisions }) => {
    const listed = [...revisions].slice(0, 5).join(", ");
    const more = revisions.size > 5 ? ` and ${revisions.size - 5} more` : "";
    return [
      `No author for revision${revisions.size > 1 ? "s" : ""} ${listed}${more}:`,
      ...reasons.map((reason) => `  ${reason}`),
    ];
  });
}
