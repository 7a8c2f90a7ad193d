/**
 * Opens the sinks for --log-outputs. `default` and `stderr` write to stderr. A path or
 * `file:///path` appends to that file. `systemd/journal` writes to the journal. `/dev/null`
 * anywhere in the list discards all output. docs/spec/etcd-command.md 2.4 and 7.1.
 */

import { fileURLToPath } from "node:url";
import type { Clock, Timers } from "@kvorum/base";
import { JOURNAL_SOCKET, JournalSink } from "./journal-sink.ts";
import { RotatingFile, type RotationSettings } from "./rotating-file.ts";
import { DescriptorSink, discardSink, type LogSink, openLogFile } from "./sinks.ts";
import { goErrorText } from "./system-error.ts";

/** Thrown if a log output cannot be opened. The message is printed as the startup error. */
export class LogOutputError extends Error {
  override readonly name = "LogOutputError";
}

export interface LogOutputOptions {
  /** The values of --log-outputs, already checked for conflicts. */
  readonly outputs: readonly string[];
  /**
   * Log rotation settings, or null to disable rotation. Rotation requires that exactly one output
   * is a file.
   */
  readonly rotation: RotationSettings | null;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Mode of newly created files. By default, the umask determines it. */
  readonly fileMode?: number | undefined;
  /** Path of the journal socket. Defaults to systemd's standard path. */
  readonly journalSocket?: string;
}

/** Whether a --log-outputs value names a file. */
export function isFileOutput(output: string): boolean {
  return !["default", "stderr", "stdout", "systemd/journal", "/dev/null"].includes(output);
}

/** @throws LogOutputError */
export function openLogOutputs(options: LogOutputOptions): LogSink[] {
  const { outputs, rotation, clock, timers, fileMode } = options;
  if (outputs.includes("/dev/null")) return [discardSink];
  const opened: LogSink[] = [];
  try {
    for (const output of outputs) opened.push(openOne(output));
  } catch (error) {
    for (const sink of opened) sink.close();
    throw error instanceof LogOutputError ? error : new LogOutputError(goErrorText(error));
  }
  return opened;

  function openOne(output: string): LogSink {
    switch (output) {
      case "default":
      case "stderr":
        return new DescriptorSink({ descriptor: 2, timers, owned: false });
      case "stdout":
        return new DescriptorSink({ descriptor: 1, timers, owned: false });
      case "systemd/journal":
        return openJournal(options);
      default:
        return rotation === null
          ? openLogFile(pathOf(output), timers, fileMode)
          : new RotatingFile(pathOf(output), rotation, clock, { mode: fileMode });
    }
  }
}

/** Converts a local file URL to a path, as etcd does. Anything else is treated as a path. */
function pathOf(output: string): string {
  const url = /^file:\/\/(?:localhost)?(?=\/)/i.test(output) ? new URL(output) : null;
  if (url === null || url.search !== "" || url.hash !== "") return output;
  return fileURLToPath(url);
}

/** @throws LogOutputError */
function openJournal({ timers, journalSocket = JOURNAL_SOCKET }: LogOutputOptions): LogSink {
  if (process.platform === "win32") {
    throw new LogOutputError("the log output systemd/journal is not supported on Windows");
  }
  const otherwise = new DescriptorSink({ descriptor: 2, timers, owned: false });
  try {
    return new JournalSink({ otherwise, socket: journalSocket });
  } catch (error) {
    const reason = goErrorText(error).replace(/^stat [^:]*: /, "");
    throw new LogOutputError(
      `can't find journal (dial unixgram ${journalSocket}: connect: ${reason})`,
    );
  }
}
