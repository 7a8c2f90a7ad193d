import { formatDuration } from "@kvorum/base";
import {
  badArguments,
  type CommandCall,
  CommandError,
  callFailed,
  ExitCode,
  formatSize,
  type LogEntry,
  logLine,
} from "@kvorum/command-kit";
import { maintenance } from "@kvorum/transport";
import { type Session, withSession } from "../session.ts";
import { SnapshotFile } from "../snapshot-file.ts";

const V2_DATA_WARNING =
  "Warning: the cluster has v2 keys or accounts, which this snapshot does not contain. To back them up, " +
  "run 'etcdctl backup --with-v3 --data-dir DIR --backup-dir DIR' on a member's host.\n";

/** `snapshot save <file>` */
export async function save(call: CommandCall): Promise<number> {
  const { args, terminal } = call;
  const path = args[0];
  if (args.length !== 1 || path === undefined) {
    throw badArguments("snapshot save expects one argument <filename>");
  }
  return await withSession(call, async (session) => {
    // Go's etcdctl exits with the Interrupted code for every failure of this command.
    try {
      const version = await download(call, session, path);
      terminal.writeOut(`Snapshot saved at ${path}\n`);
      if (version !== "") terminal.writeOut(`Server version ${version}\n`);
      return 0;
    } catch (error) {
      const failure = callFailed(error);
      throw new CommandError(ExitCode.Interrupted, failure.message, error);
    }
  });
}

/**
 * Downloads the snapshot and returns the storage version that the server reports, or "" if it
 * reports none.
 */
async function download(call: CommandCall, session: Session, path: string): Promise<string> {
  const { terminal, endpoints } = session;
  if (endpoints.length !== 1) {
    throw badArguments(
      `snapshot must be requested to one selected node, not multiple [${endpoints.join(" ")}]`,
    );
  }
  const log = (entry: Omit<LogEntry, "level" | "caller">) =>
    terminal.writeError(
      logLine(terminal, { level: "info", caller: "etcdctl/snapshot.ts", ...entry }),
    );
  const endpoint = endpoints[0]!;
  const client = await session.connectedClient({ logger: "client" });
  const file = new SnapshotFile(path);
  // Remove the partial file, then re-raise the signal to terminate the process.
  const ignoreSignals = terminal.onInterrupt((signal) => {
    ignoreSignals();
    file.close();
    process.kill(process.pid, signal);
  });
  try {
    log({ message: "created temporary db file", fields: { path: file.partPath } });
    const startNs = terminal.monotonicNs();
    const timeoutMs = call.flags.isChanged("command-timeout") ? session.commandTimeoutMs : null;
    const stream = await client.stream(maintenance.snapshot, { timeoutMs });
    log({ logger: "client", message: "opened snapshot stream; downloading", fields: {} });
    log({ message: "fetching snapshot", fields: { endpoint } });
    stream.send({});
    stream.halfClose();
    let version = "";
    let hasV2Data = false;
    for await (const { blob, version: named, omitsV2Data } of stream) {
      hasV2Data ||= omitsV2Data;
      if (named !== "") version = named;
      file.write(blob);
    }
    log({ logger: "client", message: "completed snapshot read; closing", fields: {} });
    await file.finish();
    log({
      message: "fetched snapshot",
      fields: {
        endpoint,
        size: formatSize(file.sizeBytes),
        took: formatDuration(terminal.monotonicNs() - startNs),
        "etcd-version": version,
      },
    });
    file.publish();
    log({ message: "saved", fields: { path } });
    if (hasV2Data) terminal.writeError(V2_DATA_WARNING);
    return version;
  } finally {
    ignoreSignals();
    file.close();
  }
}
