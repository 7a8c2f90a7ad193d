import { BufferedCrc32c, bytesToUtf8, CorruptionError, utf8ToBytes } from "@kvorum/base";
import {
  badArguments,
  type CommandCall,
  CommandError,
  ExitCode,
  formatSize,
  Progress,
  type Rendering,
  render,
} from "@kvorum/command-kit";
import {
  checkStateWithoutKeys,
  type DatabaseFile,
  lastRevision,
  wrapExpectedError,
} from "@kvorum/offline";
import { fastCrc32c } from "@kvorum/storage";
import { LiveKeyCount, type RecordSink } from "@kvorum/store";
import { requireCurrent } from "./current-database.ts";
import { openBackup } from "./open-backup.ts";
import { databaseArgument, requireFile } from "./open-file.ts";
import { outputFormat } from "./output-format.ts";

interface SnapshotStatus {
  /** CRC-32C of each bucket's name and key-value pairs. */
  readonly hash: number;
  readonly revision: number;
  /** Number of live keys. */
  readonly totalKey: number;
  readonly totalSize: number;
  /** The storage version. Empty before 3.6. */
  readonly version: string;
}

/** `snapshot status <file>`: accepts a saved snapshot or a member's database. */
export async function run(call: CommandCall): Promise<number> {
  if (call.args.length !== 1) {
    throw badArguments("snapshot status requires exactly one argument");
  }
  const path = databaseArgument(call);
  requireFile(path);
  const format = outputFormat(call.flags);
  const file = await openBackup(call, path, { exitCode: ExitCode.Error, timeoutNs: 0n });
  const progress = new Progress(call.terminal, call.flags.string("write-out"));
  try {
    const { database } = file;
    progress.begin(`checking ${path}`, database.sizeBytes);
    const summary = new RecordSummary();
    checkIntegrity(database, summary, progress);
    requireCurrent(call, database, "inspect");
    const status = statusOf(database, summary);
    progress.end();
    render(format, statusRendering(status), (bytes) => call.terminal.writeOut(bytes));
    return ExitCode.Success;
  } catch (error) {
    progress.end();
    throw wrapExpectedError(error);
  } finally {
    await file.close();
  }
}

/** Hashes all records and counts the keys, while the file is being validated. */
class RecordSummary implements RecordSink {
  readonly hash = new BufferedCrc32c(fastCrc32c);
  readonly keys = new LiveKeyCount();
  doneBytes = 0;
  #isInKeyBucket = false;

  beginBucket(name: string): this {
    this.hash.add(utf8ToBytes(name));
    this.#isInKeyBucket = name === "key";
    return this;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    this.hash.add(key);
    this.hash.add(value);
    if (this.#isInKeyBucket) this.keys.add(key, value);
    this.doneBytes += key.length + value.length;
  }

  addAdjacent(bytes: Uint8Array, start: number, keyEnd: number, end: number): void {
    this.add(bytes.subarray(start, keyEnd), bytes.subarray(keyEnd, end));
  }
}

function checkIntegrity(database: DatabaseFile, summary: RecordSummary, progress: Progress): void {
  try {
    for (const _ of database.check((name) => summary.beginBucket(name)))
      progress.at(summary.doneBytes);
    database.readKeyspace();
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    throw new CommandError(
      ExitCode.Error,
      `snapshot file integrity check failed. 1 errors found.\n${error.message}`,
      error,
    );
  }
}

function statusOf(database: DatabaseFile, { hash, keys }: RecordSummary): SnapshotStatus {
  // Decode immediately: the bytes that the view returns are valid only until the next read.
  const version = bytesToUtf8(
    database.view.get("meta", utf8ToBytes("storageVersion")) ?? new Uint8Array(0),
  );
  checkStateWithoutKeys(database);
  return {
    hash: hash.value,
    revision: lastRevision(database.view),
    totalKey: keys.count,
    totalSize: database.sizeBytes,
    version,
  };
}

function statusRendering(status: SnapshotStatus): Rendering {
  const { hash, revision, totalKey, totalSize, version } = status;
  const cells = [hash.toString(16), revision, totalKey, formatSize(totalSize), version];
  return {
    simple: (output) => output.line(cells.join(", ")),
    json: (output) => output.text(JSON.stringify(status)),
    fields: (output) => {
      output.line(`"Hash" : ${hash}`);
      output.line(`"Revision" : ${revision}`);
      output.line(`"Keys" : ${totalKey}`);
      output.line(`"Size" : ${totalSize}`);
      output.line(`"Version" : ${version}`);
    },
    table: () => ({
      header: ["hash", "revision", "total keys", "total size", "version"],
      rows: [cells],
    }),
    protobuf: null,
  };
}
