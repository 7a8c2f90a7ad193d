/** `backup`: copies a member's data to seed a new cluster. docs/spec/etcdctl-v2.md 9. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { CommandError, type Terminal } from "@kvorum/command-kit";
import { backUp } from "@kvorum/etcdutl";
import type { Run } from "./command.ts";
import { ExitCode, Failure } from "./failures.ts";

export const backup: Run = async ({ options, session }) => {
  const { terminal } = session;
  const text = (name: string): string | null => options.text(name) || null;
  const dataDirectory = options.text("data-dir");
  const backupDirectory = options.text("backup-dir");
  const source = join(dataDirectory, "member", "snap");
  if (filesIn(source) === null) {
    throw failure(terminal, `open ${source}: no such file or directory`);
  }
  const target = join(backupDirectory, "member", "snap");
  const there = filesIn(target) ?? [];
  if (there.length > 0) {
    const names = there.map((name) => JSON.stringify(name)).join(" ");
    throw failure(
      terminal,
      `failed creating backup snapshot dir ${target}: expected "${target}" to be empty, got [${names}]`,
    );
  }
  const hasV3Keys = options.flag("with-v3");
  try {
    await backUp({
      terminal,
      hasV3Keys,
      dataDirectory,
      backupDirectory,
      walDirectory: text("wal-dir"),
      backupWalDirectory: text("backup-wal-dir"),
      onWarning: (message) => terminal.writeError(logLine(terminal, `warning: ${message}`)),
    });
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw failure(terminal, error.message);
  }
  if (!hasV3Keys) {
    terminal.writeError(logLine(terminal, "skipped v3 keys; use --with-v3 to include them"));
  }
  return ExitCode.Success;
};

/** Lists a directory. Returns null if it does not exist. */
function filesIn(path: string): readonly string[] | null {
  try {
    return readdirSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}

function failure(terminal: Terminal, text: string): Failure {
  return new Failure(ExitCode.BadArguments, logLine(terminal, text));
}

/** Formats a timestamped log line. Only `backup` prints such lines. */
function logLine(terminal: Terminal, text: string): string {
  const time = new Date(terminal.wallMs()).toISOString().replace("T", " ").replace("Z", "000");
  return `${time} I | ${text}\n`;
}
