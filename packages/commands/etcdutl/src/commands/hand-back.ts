import { join } from "node:path";
import { type CommandCall, ExitCode, requireFlags, writeLog } from "@kvorum/command-kit";
import { unreferencedTimers } from "@kvorum/http2";
import { handBack, parseRelease, wrapExpectedError } from "@kvorum/offline";
import { NodeFileSystem } from "@kvorum/storage";

/** `hand-back --data-dir D --output-dir O` */
export async function run(call: CommandCall): Promise<number> {
  const { flags, terminal } = call;
  requireFlags(call, ["data-dir", "output-dir"]);
  const orNull = (name: string): string | null => flags.string(name) || null;
  try {
    await handBack({
      fileSystem: new NodeFileSystem(),
      timers: unreferencedTimers,
      dataDirectory: flags.string("data-dir"),
      walDirectory: orNull("wal-dir"),
      outputDirectory: flags.string("output-dir"),
      outputWalDirectory: orNull("output-wal-dir"),
      release: flags.isChanged("target-version")
        ? parseRelease(flags.string("target-version"))
        : null,
      log: (message, fields) =>
        writeLog(terminal, { level: "info", caller: "hand-back/hand-back.ts", message, fields }),
    });
  } catch (error) {
    throw wrapExpectedError(error);
  }
  if (orNull("wal-dir") !== null) {
    const output = orNull("output-wal-dir");
    const advice =
      output === null
        ? "start it without --wal-dir, or repeat hand-back with --output-wal-dir"
        : "set its --wal-dir to the new WAL";
    writeLog(terminal, {
      level: "warn",
      caller: "commands/hand-back.ts",
      message: `Go etcd must not use the old WAL directory; ${advice}`,
      fields: { "new-wal-dir": output ?? join(flags.string("output-dir"), "member", "wal") },
    });
  }
  return ExitCode.Success;
}
