/** Finds the revision from which a revert reads its values. */

import { GrpcStatus } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { ofKey, type PossibleRevisions, toRequest } from "@kvorum/feature-kit";
import { adminMethod, type Session } from "@kvorum/feature-kit/command";
import { type Client, ClientError, kv } from "@kvorum/transport";
import { TIMES_CALL, type TimesResponse } from "../../times-call.ts";
import { connect, endpointUrls, escapeBytes, StatusError } from "../plain-api.ts";
import { readAt, reasonWithoutTimes, watchUntil } from "../watch-source.ts";

/**
 * Returns null if the time precedes the history that the member knows.
 * @param key - a key that the caller may read.
 */
export async function revisionsAt(
  session: Session,
  client: Client,
  key: Uint8Array,
  time: string,
): Promise<PossibleRevisions | null> {
  try {
    return (await client.unary(adminMethod<TimesResponse>(TIMES_CALL, "read"), { at: time })).at;
  } catch (error) {
    const isDenied = error instanceof ClientError && error.status === GrpcStatus.PermissionDenied;
    const result = isDenied ? await askPlainApi(session, key, time) : "";
    if (typeof result !== "string") return result;
    const message = `revision times are unavailable, so use --revision: ${reasonWithoutTimes(error, result)}`;
    throw new CommandError(ExitCode.Error, message, error);
  }
}

/**
 * Returns the revision of the last compaction if that has kept the version that `key` had at the
 * earlier `revision`. Otherwise returns `revision`.
 */
export async function readableRevision(
  session: Session,
  client: Client,
  key: Uint8Array,
  revision: number,
): Promise<number> {
  try {
    await client.unary(kv.range, { key, revision, countOnly: true });
    return revision;
  } catch (error) {
    if (!(error instanceof ClientError && error.code === "Compacted")) throw error;
  }
  // Only a watch reports the revision of the compaction.
  const span = { start: revision, end: revision };
  const compactedAt = await watchUntil(session, client, toRequest(ofKey(key)), span, () => {});
  if (compactedAt === null) return revision;
  const retained = await readAt(client, key, compactedAt);
  return retained !== undefined && retained.modRevision <= revision ? compactedAt : revision;
}

/** Returns a string with the reason if no endpoint has responded with the revisions. */
async function askPlainApi(session: Session, key: Uint8Array, time: string) {
  const range = `from=${escapeBytes(key)}&to=${escapeBytes(key)}%00`;
  let reason = "";
  for (const url of await endpointUrls(session)) {
    try {
      const get = await connect(session, url);
      const { headers } = await get(`range?${range}&values=false&at=${encodeURIComponent(time)}`);
      const [oldest, newest] = String(headers["kvorum-possible-revisions"]).split("-");
      return { oldest: Number(oldest), newest: Number(newest) };
    } catch (error) {
      session.signal.throwIfAborted();
      if (!(error instanceof Error)) throw error;
      if (error instanceof StatusError && ["Compacted", "TimeUnknown"].includes(error.code))
        return null;
      reason = error.message;
    }
  }
  return reason;
}
