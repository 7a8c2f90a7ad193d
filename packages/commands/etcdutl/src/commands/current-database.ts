/** Keeps commands from treating a member's database as complete while its WAL has later writes. */

import { shellWord } from "@kvorum/base";
import { type CommandCall, CommandError, count, ExitCode, writeLog } from "@kvorum/command-kit";
import { type DatabaseFile, ownerOfDatabase } from "@kvorum/offline";
import { NodeFileSystem } from "@kvorum/storage";

/**
 * @param purpose - a running member's database may be inspected, because any result is outdated at
 *   its next write anyway.
 * @throws CommandError if the WAL next to the database has later writes.
 */
export function requireCurrent(
  { terminal }: CommandCall,
  database: DatabaseFile,
  purpose: "restore" | "inspect",
): void {
  const owner = ownerOfDatabase(database, new NodeFileSystem());
  if (owner === null || (owner.isRunning && purpose === "inspect")) return;
  const writesCount = owner.countLaterWrites();
  if (writesCount === null) {
    writeLog(terminal, {
      level: "warn",
      caller: "commands/current-database.ts",
      message:
        "found no WAL next to the database; after a crash, the database lacks the last writes",
      fields: { path: database.path },
    });
    return;
  }
  if (writesCount === 0) return;
  const remedy =
    database.kind === "lmdb"
      ? `run 'kvorum recover --data-dir ${shellWord(owner.dataDirectory)}', or 'kvorum repair' if the WAL is corrupt`
      : "start the member, with --force-new-cluster if its quorum is lost, and save a snapshot";
  const advice = owner.isRunning
    ? "The member is running; use 'etcdctl snapshot save'."
    : `To keep them, ${remedy}. To ignore them, copy the file out of the data directory and use the copy.`;
  throw new CommandError(
    ExitCode.Error,
    `${database.path} lacks ${count(writesCount, "write")} from the member's WAL. ${advice}`,
  );
}
