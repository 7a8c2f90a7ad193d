/** `kvorum export` */

import { bytesToText, textToBytes } from "@kvorum/base";
import { badArguments, CommandError, count, ExitCode, Progress } from "@kvorum/command-kit";
import { ofPrefix } from "@kvorum/feature-kit";
import {
  defineRun,
  entriesAt,
  hasLease,
  printable,
  readKeys,
  type Session,
} from "@kvorum/feature-kit/command";
import { INCOMPLETE_EXPORT, JSON_EXPORT, YAML_EXPORT } from "@kvorum/key-formats/export-file";
import { BULK_KEYS, TOO_MANY_KEYS } from "@kvorum/key-formats/limits";
import { namingPrefix } from "./denied.ts";

const CHUNK_CHARS = 64 << 10;

export const run = defineRun(
  async (session) => {
    if (session.flags.isChanged("revision") && session.flags.counter("revision") < 1)
      throw badArguments("--revision must be at least 1");
    // Unlike a report in JSON, a redirected export shows its progress.
    const progress = session.terminal.isOutputInteractive
      ? null
      : new Progress(session.terminal, "simple");
    try {
      const { exported, leased } = await exportKeys(session, progress).finally(() =>
        progress?.end(),
      );
      if (leased > 0) session.note(`Omitted ${count(leased, "key")} with a lease.`);
      else if (exported === 0) session.note("No keys have this prefix.");
      if (exported > BULK_KEYS) session.note(`Exported ${exported} keys. ${TOO_MANY_KEYS}`);
    } catch (error) {
      // Truncated YAML is still valid, so make other tools reject it too.
      session.terminal.writeOut(`\n${INCOMPLETE_EXPORT}\n`);
      throw namingPrefix(error, session.args[0]!);
    }
  },
  { promptsOnStderr: true, handlesHangupAndQuit: true },
);

async function exportKeys(session: Session, progress: Progress | null) {
  const { args, flags } = session;
  const prefix = textToBytes(args[0]!);
  const keys = ofPrefix(prefix);
  const format = session.format === "json" ? JSON_EXPORT : YAML_EXPORT;
  const stripped = flags.bool("strip-prefix") ? prefix.length : 0;
  const { client } = await session.etcd();
  const revision =
    flags.counter("revision") || (await readKeys(client, [{ key: keys.start }])).revision;
  let chunk = format.start(revision);
  let [exported, leased] = [0, 0];
  for await (const entry of entriesAt(client, keys, revision)) {
    progress?.show(`exporting keys: ${exported}`);
    if (hasLease(entry)) {
      leased++;
      continue;
    }
    const key = bytesToText(entry.key.subarray(stripped));
    const text = format.entry({ key, value: bytesToText(entry.value) }, exported++);
    if (text === null) {
      const message = `YAML cannot hold "${printable(entry.key)}", because the key or its value is not UTF-8; use -w json`;
      throw new CommandError(ExitCode.Error, message);
    }
    chunk += text;
    if (chunk.length < CHUNK_CHARS) continue;
    session.terminal.writeOut(chunk);
    chunk = "";
  }
  session.terminal.writeOut(chunk + format.end(exported));
  return { exported, leased };
}
