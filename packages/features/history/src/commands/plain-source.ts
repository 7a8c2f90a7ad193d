/** Reads changes and their times from the plain API, which finds them in the key index. */

import { bytesToHex } from "@kvorum/base";
import { endpointUrl, parseEndpoint, usesTls } from "@kvorum/client";
import { API_PREFIX, type TimeJson } from "@kvorum/feature-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { HttpClient } from "@kvorum/net";
import { type Change, type History, type Selection, typeOfPut } from "./changes.ts";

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
  const { endpoints, tls } = await session.connection();
  const parsed = endpoints.map(parseEndpoint);
  let reason = "";
  for (const endpoint of parsed) {
    try {
      const get = await connect(session, endpointUrl(endpoint, usesTls(parsed, tls !== null)));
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

async function connect(session: Session, url: string) {
  const { credentials } = await session.connection();
  const client = new HttpClient({ tls: await session.httpTls() });
  const authorization =
    credentials?.kind === "password"
      ? `Basic ${Buffer.from(`${credentials.name}:${credentials.password}`).toString("base64")}`
      : credentials && `Bearer ${credentials.token}`;
  return async (path: string) => {
    const { status, headers, body } = await client.send(url, {
      path: `${API_PREFIX}/${path}`,
      headers: authorization === null ? {} : { authorization },
      signal: session.signal,
      connectTimeoutMs: session.flags.durationMs("dial-timeout"),
      idleTimeoutMs: session.flags.durationMs("command-timeout"),
    });
    if (status !== 200) throw new Error(`HTTP status ${status}`);
    return { json: JSON.parse(body.toString()) as Page, headers };
  };
}

async function readPages(
  get: Awaited<ReturnType<typeof connect>>,
  { key, isPrefix, since, limit }: Selection,
): Promise<History> {
  const escaped = bytesToHex(key).replace(/../g, "%$&");
  const path = isPrefix ? `timeline?prefix=${escaped}` : `history?key=${escaped}`;
  const filter = since === undefined ? "" : `&since=${encodeURIComponent(since)}`;
  const changes: Change[] = [];
  for (let position = ""; ; ) {
    const count = Math.min(PAGE_CHANGES, limit - changes.length);
    const { json, headers } = await get(`${path}${filter}${position}&values=false&limit=${count}`);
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
    if (next === null || changes.length === limit) {
      const after = Number.parseInt(String(headers["kvorum-possible-revisions"] ?? 0), 10);
      const compactedAt = json.compactedAt > after ? json.compactedAt : 0;
      return { changes, hasMore: next !== null, compactedAt, withoutTimes: null };
    }
    position = `&${isPrefix ? "cursor" : "before"}=${encodeURIComponent(next)}`;
  }
}
