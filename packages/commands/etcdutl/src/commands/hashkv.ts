import {
  type CommandCall,
  CommandError,
  ExitCode,
  type Rendering,
  render,
  requireArguments,
} from "@kvorum/command-kit";
import { hashKeys, wrapExpectedError } from "@kvorum/offline";
import { RequestError } from "@kvorum/proto";
import { requireCurrent } from "./current-database.ts";
import { openBackup } from "./open-backup.ts";
import { databaseArgument, requireFile } from "./open-file.ts";
import { outputFormat } from "./output-format.ts";

/** `hashkv <file>`: computes the same hash as the server's HashKV, without modifying the file. */
export async function run(call: CommandCall): Promise<number> {
  const { flags, terminal } = call;
  requireArguments(call, 1);
  const path = databaseArgument(call);
  const format = outputFormat(flags);
  requireFile(path);
  const file = await openBackup(call, path, {
    exitCode: ExitCode.BadConnection,
    timeoutNs: flags.int("timeout"),
  });
  try {
    // Later writes do not change the hash at a given revision.
    if (flags.counter("rev") === 0) requireCurrent(call, file.database, "inspect");
    const hash = hashKeys(file.database, flags.counter("rev"));
    render(format, hashRendering(hash), (bytes) => terminal.writeOut(bytes));
    return ExitCode.Success;
  } catch (error) {
    if (!(error instanceof RequestError)) throw wrapExpectedError(error);
    throw new CommandError(ExitCode.Error, error.message.replace(/^etcdserver: /, ""), error);
  } finally {
    await file.close();
  }
}

function hashRendering(result: {
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
}): Rendering {
  const { hash, hashRevision, compactRevision } = result;
  return {
    simple: (output) => output.line(`${hash}, ${hashRevision}, ${compactRevision}`),
    json: (output) => output.text(JSON.stringify({ hash, hashRevision, compactRevision })),
    fields: (output) => {
      output.line(`"Hash" : ${hash}`);
      output.line(`"Hash revision" : ${hashRevision}`);
      output.line(`"Compact revision" : ${compactRevision}`);
    },
    table: () => ({
      header: ["hash", "hash revision", "compact revision"],
      rows: [[hash, hashRevision, compactRevision]],
    }),
    protobuf: null,
  };
}
