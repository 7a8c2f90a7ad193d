import { formatDuration } from "@kvorum/base";
import {
  type CommandCall,
  CommandError,
  ExitCode,
  formatSize,
  type LogFields,
  Progress,
  requireFlags,
  writeLog,
} from "@kvorum/command-kit";
import { unreferencedTimers } from "@kvorum/http2";
import { databasePath, openMemberDatabase, wrapExpectedError } from "@kvorum/offline";
import { NodeFileSystem } from "@kvorum/storage";

/** `defrag --data-dir <dir>` */
export async function run(call: CommandCall): Promise<number> {
  const { flags, terminal } = call;
  requireFlags(call, ["data-dir"]);
  const dataDirectory = flags.string("data-dir");
  const fileSystem = new NodeFileSystem();
  const log = (message: string, fields: LogFields): void =>
    writeLog(terminal, { level: "info", caller: "commands/defrag.ts", message, fields });
  try {
    const path = databasePath(fileSystem, dataDirectory);
    if (fileSystem.status(path) === null) {
      throw failure(dataDirectory, `stat ${path}: no such file or directory`);
    }
    const database = await openMemberDatabase(call, path, {
      fileSystem,
      timers: unreferencedTimers,
    });
    try {
      const { sizeBytes, sizeInUseBytes } = database.sizes;
      log("defragmenting", {
        path,
        "current-db-size-bytes": sizeBytes,
        "current-db-size": formatSize(sizeBytes),
        "current-db-size-in-use-bytes": sizeInUseBytes,
        "current-db-size-in-use": formatSize(sizeInUseBytes),
      });
      const startNs = terminal.monotonicNs();
      const progress = new Progress(terminal, flags.string("write-out"));
      progress.begin(`defragmenting ${path}`, sizeInUseBytes);
      const after = await database.defragment((doneBytes) => progress.at(doneBytes));
      progress.end();
      log("finished defragmenting directory", {
        path,
        "current-db-size-bytes-diff": after.sizeBytes - sizeBytes,
        "current-db-size-bytes": after.sizeBytes,
        "current-db-size": formatSize(after.sizeBytes),
        "current-db-size-in-use-bytes-diff": after.sizeInUseBytes - sizeInUseBytes,
        "current-db-size-in-use-bytes": after.sizeInUseBytes,
        "current-db-size-in-use": formatSize(after.sizeInUseBytes),
        took: formatDuration(terminal.monotonicNs() - startNs),
      });
    } finally {
      await database.close();
    }
    return ExitCode.Success;
  } catch (error) {
    const known = wrapExpectedError(error);
    if (!(known instanceof CommandError) || known === error) throw known;
    throw failure(dataDirectory, known.message);
  }
}

function failure(dataDirectory: string, reason: string): CommandError {
  return new CommandError(
    ExitCode.Error,
    `Failed to defragment etcd data[${dataDirectory}] (${reason})`,
  );
}
