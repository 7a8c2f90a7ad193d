/** Writes the repaired member. It is built under a name with which no member starts, and then renamed. */

import { randomUUID } from "node:crypto";
import { chmodSync, existsSync, readdirSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve, sep } from "node:path";
import { badArguments } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { RecoveryIntent } from "@kvorum/member";
import { ownerOf, StoppedFiles } from "@kvorum/offline";
import {
  type DataDirectory,
  isVacantLogDirectory,
  LMDB_FILE,
  type LogSurvey,
  openDataDirectory,
  RESTORED_PART,
  ReadableRecords,
  syncParent,
} from "@kvorum/storage";
import { convertDirectory } from "../recover/conversion.ts";
import { reporter } from "../recover/long-work.ts";
import { entriesOf, type Source } from "../sources/source.ts";
import { convertForGo, isGoFormat, type OutputFormat } from "./output-format.ts";

/** @throws CommandError */
export function checkTarget(
  { fileSystem, layout }: StoppedFiles,
  out: string,
  format: OutputFormat,
): void {
  // The data directory itself may be the only volume, as in a pod.
  for (const original of [layout.memberDirectory, layout.walDirectory]) {
    if ((realPath(out) + sep).startsWith(realPath(original) + sep))
      throw badArguments(`--out must not be inside ${original}`);
  }
  if (format.isSnapshot && existsSync(out)) throw badArguments(`--out: ${out} already exists`);
  if (existsSync(out) && !isVacantLogDirectory(fileSystem, out))
    throw badArguments(`--out: ${out} is not an empty directory`);
}

/** @param inspect - receives the new store before it is published, and throws to discard it. */
export async function writeRepaired<Result>(
  session: Session,
  {
    files,
    out,
    source,
    log,
    intent,
    format,
  }: {
    files: StoppedFiles;
    out: string;
    source: Source;
    log: LogSurvey;
    intent: RecoveryIntent;
    format: OutputFormat;
  },
  inspect: (store: ReadableRecords) => Result,
): Promise<Result> {
  function* entries() {
    const report = reporter(session, "applying the log");
    for (const entry of entriesOf(source, log)) {
      report((entry.Index - source.index) / (source.reach.index - source.index));
      yield entry;
    }
  }
  const { fileSystem } = files;
  const draft = format.isSnapshot ? `${out}.${randomUUID()}.tmp` : join(out, RESTORED_PART);
  /** Closes the store afterwards, because Windows cannot rename a directory with an open file. */
  function inspectDraft(): Result {
    using converted = new StoppedFiles(draft, "");
    return inspect(new ReadableRecords(converted.store!));
  }
  let directory: DataDirectory | undefined;
  try {
    directory = openDataDirectory({ fileSystem, path: draft });
    fileSystem.makeDirectory(directory.walDirectory);
    await source.write(directory.snapDirectory);
    await convertDirectory(directory, intent, entries());
    session.signal.throwIfAborted();
    const result = inspectDraft();
    // LMDB creates its file with the permissions that the umask allows.
    chmodSync(join(directory.snapDirectory, LMDB_FILE), 0o600);
    directory.release();
    const built = isGoFormat(format)
      ? await convertForGo(session, draft, format, intent)
      : join(draft, "member");
    const created = readdirSync(draft, { recursive: true, encoding: "utf8" }).map((name) =>
      join(draft, name),
    );
    ownerOf(files.layout.memberDirectory)(out, ...created);
    if (format.isSnapshot) fileSystem.rename({ from: built, to: out });
    else {
      fileSystem.syncDirectory(built);
      fileSystem.rename({ from: built, to: join(out, "member") });
      fileSystem.syncDirectory(out);
    }
    syncParent(fileSystem, resolve(out));
    return result;
  } finally {
    directory?.release();
    fileSystem.removeTree(draft);
  }
}

/** Resolves the symbolic links in a path that need not exist. */
function realPath(path: string): string {
  const absolute = resolve(path);
  return existsSync(absolute)
    ? realpathSync(absolute)
    : join(realPath(dirname(absolute)), basename(absolute));
}
