/** Reads changes and their times from the plain API, which finds them in the key index. */

import type { TimeJson } from "@kvorum/feature-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { type Change, type History, type Selection, typeOfPut } from "./changes.ts";
import { connect, endpointUrls, escapeBytes, type Get } from "./plain-api.ts";

const PAGE_CHANGES = 1000;

interface Page {
  readonly compactedAt: number;
  readonly before?: number | null;
  readonly cursor?: string | null;
  readonly changes: readonly {
    readonly type: "put" | "delete";
    readonly key?: string;
    readonly keyBase64?: string;
    readonly revision: number;
    readonly version: number;
    readonly size?: number;
    readonly time?: TimeJson;
  }[];
}

/** Returns the history from the first endpoint that has times, or the reason why none has. */
export async function readFromPlainApi(
  session: Session,
  selection: Selection,
): Promise<History | string> {
  let reason = "";
  for (const url of await endpointUrls(session)) {
    try {
      const get = await connect(session, url);
      const history = await readPages(get, selection);
      if (history.changes.every(({ time }) => time !== null)) return history;
      reason = "it has no times";
    } catch (error) {
      session.signal.throwIfAborted();
      if (!(error instanceof Error)) throw error;
      reason = error.message;
    }
  }
  return reason;
}

async function readPages(get: Get, { key, isPrefix, since, limit }: Selection): Promise<History> {
  const escaped = escapeBytes(key);
  const path = isPrefix ? `timeline?prefix=${escaped}` : `history?key=${escaped}`;
  const filter = since === undefined ? "" : `&since=${encodeURIComponent(since)}`;
  const changes: Change[] = [];
  for (let position = ""; ;) {
    const count = Math.min(PAGE_CHANGES, limit + 1 - changes.length);
    const { json, headers } = await get<Page>(
      `${path}${filter}${position}&values=false&limit=${count}`,
    );
    for (const { key, keyBase64 = "", type, version, revision, size, time } of json.changes) {
      changes.push({
        key: key === undefined ? Buffer.from(keyBase64, "base64") : Buffer.from(key),
        revision,
        type: type === "put" ? typeOfPut(version) : type,
        size: size ?? null,
        time: time ?? null,
      });
    }
    const next = json.cursor ?? json.before ?? null;
    if (next === null || changes.length > limit) {
      const after = Number.parseInt(String(headers["kvorum-possible-revisions"] ?? 0), 10);
      const compactedAt = json.compactedAt > after ? json.compactedAt : 0;
      const nextRevision = changes.splice(limit)[0]?.revision;
      return {
        changes,
        hasMore: nextRevision !== undefined,
        nextRevision,
        compactedAt,
        withoutTimes: null,
      };
    }
    position = `&${isPrefix ? "cursor" : "before"}=${encodeURIComponent(next)}`;
  }
}
