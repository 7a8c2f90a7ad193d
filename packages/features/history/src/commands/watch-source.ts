/** Reads changes by replaying a watch, which works with any etcd, and their times from the admin call. */

import { GrpcStatus } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { type KeyAndRangeEnd, ofKey, ofPrefix, toRequest } from "@kvorum/feature-kit";
import { adminMethod, type Session } from "@kvorum/feature-kit/command";
import * as mvccpb from "@kvorum/proto/mvccpb";
import { type Client, ClientError, kv, WatchConnection } from "@kvorum/transport";
import { TIMES_CALL, type TimesRequest, type TimesResponse } from "../times-call.ts";
import { type Change, type History, type Selection, typeOfPut } from "./changes.ts";

const PROGRESS_INTERVAL_MS = 100;
/**
 * Old Go members report progress before they have sent all events. Their replay is treated as complete
 * after this many progress responses in a row.
 */
const UNORDERED_RESPONSES = 15;

/** @param plainApiFailure - why the plain API provided no times. */
export async function readFromWatch(
  session: Session,
  client: Client,
  selection: Selection,
  plainApiFailure: string,
): Promise<History> {
  const lookUp = (request: TimesRequest) =>
    client.unary(adminMethod<TimesResponse>(TIMES_CALL, "read"), request);
  let after = 0;
  let withoutTimes: string | null = null;
  try {
    after = (await lookUp({ at: selection.since })).at?.oldest ?? 0;
  } catch (error) {
    withoutTimes = reasonWithoutTimes(error, plainApiFailure);
  }
  const history = await replay(session, client, selection, after);
  if (withoutTimes !== null) return { ...history, withoutTimes };
  const { times } = await lookUp({ revisions: history.changes.map(({ revision }) => revision) });
  const changes = history.changes.map((change, i) => ({ ...change, time: times[i] ?? null }));
  return { ...history, changes, withoutTimes };
}

export function reasonWithoutTimes(error: unknown, plainApiFailure: string): string {
  if (error instanceof ClientError && error.status === GrpcStatus.Unimplemented)
    return "the endpoint is Go etcd, a proxy or an older Kvorum, or has --enable-revision-times=false";
  if (error instanceof ClientError && error.status === GrpcStatus.PermissionDenied)
    return `they need the root role or --enable-plain-api, and the plain API failed: ${plainApiFailure}`;
  throw error;
}

async function replay(session: Session, client: Client, selection: Selection, after: number) {
  const { key, isPrefix, limit } = selection;
  const range = toRequest(isPrefix ? ofPrefix(key) : ofKey(key));
  const { header } = await client.unary(kv.range, { ...range, countOnly: true });
  const end = header!.revision;
  let newest: Change[] = [];
  const add = (change: Change): void => {
    if (newest.push(change) > 2 * limit) newest = newest.slice(-limit - 1);
    session.progress.show(`Reading revision ${change.revision} of ${end}`);
  };
  let compactedAt = 0;
  for (let start = after + 1; start <= end; start = compactedAt + 1) {
    const compaction = await watchUntil(session, client, range, { start, end }, add);
    if (compaction === null) break;
    [newest, compactedAt] = [[], compaction];
    // A compaction retains the version of each key that was current at its revision.
    const retained = isPrefix ? undefined : await readAt(client, key, compactedAt);
    if (retained && retained.modRevision > after) add(changeOf(retained, false));
  }
  newest.sort((a, b) => b.revision - a.revision || Buffer.compare(b.key, a.key));
  return {
    changes: newest.slice(0, limit),
    hasMore: newest.length > limit,
    nextRevision: newest[limit]?.revision,
    compactedAt,
  };
}

/** Returns null once all changes up to `end` were added, or else the compaction revision. */
export async function watchUntil(
  session: Session,
  client: Client,
  range: KeyAndRangeEnd,
  { start, end }: { readonly start: number; readonly end: number },
  add: (change: Change) => void,
): Promise<number | null> {
  const connection = new WatchConnection(client, { requireLeader: true, checksProgress: true });
  const watch = connection.watch({ ...range, startRevision: start });
  const timer = setInterval(() => connection.requestProgress(), PROGRESS_INTERVAL_MS);
  let unorderedCount = 0;
  try {
    for await (const { events, header, watchId, ...response } of watch) {
      if (response.compactRevision > 0) return response.compactRevision;
      if (response.canceled)
        throw new CommandError(ExitCode.Error, `the watch was canceled: ${response.cancelReason}`);
      for (const event of events) {
        if (event.kv!.modRevision > end) return null;
        add(changeOf(event.kv!, event.type === mvccpb.EventType.DELETE));
      }
      unorderedCount = events.length > 0 ? 0 : unorderedCount + 1;
      const reached = events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0;
      if (reached < end) continue;
      if (events.length > 0 || watchId >= 0n) return null;
      if (unorderedCount < UNORDERED_RESPONSES) continue;
      session.note("This etcd version cannot confirm the end of a replay; changes may be missing.");
      return null;
    }
    session.signal.throwIfAborted();
    throw new CommandError(ExitCode.Error, "the watch was closed before the end of the history");
  } finally {
    clearInterval(timer);
    connection.close();
  }
}

function changeOf(entry: mvccpb.KeyValue, isDeletion: boolean): Change {
  return {
    // Copy the key, so that it does not retain the response.
    key: Buffer.from(entry.key),
    revision: entry.modRevision,
    type: isDeletion ? "delete" : typeOfPut(entry.version),
    size: isDeletion ? null : entry.value.length,
    time: null,
  };
}

/** Returns undefined if the key did not exist, or if the revision has been compacted. */
export async function readAt(client: Client, key: Uint8Array, revision: number) {
  try {
    return (await client.unary(kv.range, { key, revision })).kvs[0];
  } catch (error) {
    if (error instanceof ClientError && error.code === "Compacted") return undefined;
    throw error;
  }
}
