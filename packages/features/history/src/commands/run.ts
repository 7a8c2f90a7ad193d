/** `kvorum history` */

import { formatSize, textToBytes } from "@kvorum/base";
import { badArguments } from "@kvorum/command-kit";
import { bytesField, type TimeJson } from "@kvorum/feature-kit";
import {
  defineRun,
  diffLines,
  parsePastTime,
  printable,
  type Session,
} from "@kvorum/feature-kit/command";
import type { Client } from "@kvorum/transport";
import { MAX_REVISIONS } from "../times-call.ts";
import { type Authorship, authorText, explainMissing, findAuthors } from "./authors.ts";
import type { Change, History, Selection } from "./changes.ts";
import { readFromPlainApi } from "./plain-source.ts";
import { prefixHint } from "./prefix-hint.ts";
import { readAt, readFromWatch } from "./watch-source.ts";

/** JSON output is built in memory, so its differences are limited. */
const MAX_JSON_DIFF_CHARS = 64 << 20;

export const run = defineRun(async (session) => {
  const { sinceMs, ...selection } = readSelection(session);
  const { client } = await session.etcd();
  const plain = await readFromPlainApi(session, selection);
  const history =
    typeof plain === "string" ? await readFromWatch(session, client, selection, plain) : plain;
  const diffOf = (change: Change) => readDiff(client, change, history.compactedAt);
  const hasDiff = session.flags.bool("diff");
  const authors = session.flags.bool("authors")
    ? await findAuthors(session, client, history.changes)
    : null;
  const report = { history, authors };
  if (session.format === "json") await printJson(session, report, hasDiff ? diffOf : null);
  else if (hasDiff) await printDiffs(session, report, diffOf);
  else printTable(session, report);
  if (history.changes.length === 0) {
    const isTimed = sinceMs !== null && history.withoutTimes === null;
    session.note(`No changes${isTimed ? ` since ${new Date(sinceMs).toISOString()}` : ""}.`);
    const hint = selection.isPrefix ? null : await prefixHint(client, selection.key);
    if (hint !== null) session.note(hint);
  }
  printNotes(session, selection, history);
  for (const line of authors === null ? [] : explainMissing(authors)) session.note(line);
});

function readSelection({ args, flags, terminal }: Session): Selection & { sinceMs: number | null } {
  const isPrefix = flags.bool("prefix");
  if (args[0] === "" && !isPrefix)
    throw badArguments("the key is empty; add --prefix for all keys");
  const limit = flags.counter("limit");
  if (limit < 1 || limit > MAX_REVISIONS)
    throw badArguments(`--limit must be from 1 to ${MAX_REVISIONS}`);
  const since = flags.isChanged("since") ? flags.string("since") : undefined;
  const invalid = (reason: string) => badArguments(`--since ${JSON.stringify(since)} ${reason}`);
  const sinceMs = since === undefined ? null : parsePastTime(since, terminal.wallMs(), invalid);
  return {
    key: textToBytes(args[0]!),
    isPrefix,
    since,
    sinceMs,
    limit,
  };
}

interface Report {
  readonly history: History;
  readonly authors: ReadonlyMap<number, Authorship> | null;
}

type DiffOf = (change: Change) => Promise<string[]>;

async function readDiff(client: Client, { key, revision, type }: Change, compactedAt: number) {
  const [before, after] = await Promise.all([
    type === "create" ? null : readAt(client, key, revision - 1),
    type === "delete" ? null : readAt(client, key, Math.max(revision, compactedAt)),
  ]);
  if (after === undefined) return ["(the value is no longer stored)"];
  if (before !== undefined) return diffLines(before?.value ?? null, after?.value ?? null);
  return ["(the previous value is no longer stored)", ...diffLines(null, after?.value ?? null)];
}

/** Rounds the interval outward to whole seconds, in UTC. */
export function timeText({ earliest, latest }: TimeJson): string {
  const format = (ms: number, round: (seconds: number) => number) =>
    new Date(round(ms / 1000) * 1000).toISOString().slice(0, 19).replace("T", " ");
  const to = format(Date.parse(latest), Math.ceil);
  if (earliest === null) return `before ${to}`;
  const from = format(Date.parse(earliest), Math.floor);
  return `${from} to ${to.startsWith(from.slice(0, 10)) ? to.slice(11) : to}`;
}

function printTable(session: Session, { history, authors }: Report): void {
  const { changes, withoutTimes } = history;
  if (changes.length === 0) return;
  const timed = (cell: string) => (withoutTimes === null ? [cell] : []);
  const rows = changes.map((change) => {
    const { revision, time, type, size, key } = change;
    return [
      revision,
      ...timed(time === null ? "unknown" : timeText(time)),
      type,
      size === null ? "" : formatSize(size),
      key,
      ...(authors === null ? [] : [authorText(authors.get(change.revision)!)]),
    ];
  });
  const header = ["revision", ...timed("time (UTC)"), "change", "size", "key"];
  if (authors !== null) header.push("author");
  session.print(null, [{ header, rows }]);
}

async function printDiffs(
  session: Session,
  { history, authors }: Report,
  diffOf: DiffOf,
): Promise<void> {
  for (const change of history.changes) {
    const { revision, time, type, key } = change;
    const when = time === null ? "" : `, ${timeText(time)} UTC`;
    const by = authors === null ? "" : `, by ${authorText(authors.get(change.revision)!)}`;
    const title = `Revision ${revision}${when}${by}: ${type} ${printable(key)}`;
    session.print(null, [title, ...(await diffOf(change)).map((line) => `  ${line}`), ""]);
  }
}

async function printJson(
  session: Session,
  { history, authors }: Report,
  diffOf: DiffOf | null,
): Promise<void> {
  const changes: object[] = [];
  let chars = 0;
  for (const change of history.changes) {
    const { key, ...fields } = change;
    const diff = await diffOf?.(change);
    for (const line of diff ?? []) chars += line.length + 1;
    if (chars > MAX_JSON_DIFF_CHARS)
      throw badArguments("the differences exceed 64 MiB; lower --limit, or omit -w json");
    changes.push({ ...bytesField("key", key), ...fields, ...authors?.get(change.revision), diff });
  }
  session.print({ ...history, changes, nextRevision: undefined }, []);
}

function printNotes(session: Session, { since, limit }: Selection, history: History): void {
  const { changes, hasMore, nextRevision, compactedAt, withoutTimes } = history;
  if (withoutTimes !== null)
    session.note(
      `No times${since === undefined ? "" : ", so --since is ignored"}: ${withoutTimes}.`,
    );
  if (hasMore) {
    const shown = changes.filter(({ revision }) => revision === nextRevision).length;
    if (shown > 0)
      session.note(`Revision ${nextRevision} changed more keys than the ${shown} shown.`);
    session.note(`Only the newest ${limit} changes are shown; see --limit.`);
  } else if (compactedAt > 0) {
    session.note(`History up to revision ${compactedAt} has been compacted.`);
    if (session.flags.bool("authors"))
      session.note(
        "For earlier authors, search each member's audit log: its --audit-log-path file, or the console's Audit log page.",
      );
  }
}
