import { messageOf } from "@kvorum/base";
import { LostEntriesError } from "@kvorum/raft";
import { corruptionOf, type DataDirectory, RollbackMark } from "@kvorum/storage";
import type { MemberEnvironment } from "../common/member-options.ts";

/**
 * If corruption caused a fatal error, makes later startups verify the whole store. The member would
 * otherwise report itself healthy until it reads the same record again.
 */
export function rememberCorruption(
  error: unknown,
  { snapDirectory }: DataDirectory,
  { engine, logger }: Pick<MemberEnvironment, "engine" | "logger">,
): void {
  if (corruptionOf(error) === null) return;
  try {
    engine.markDamaged?.(snapDirectory);
  } catch (failure) {
    logger.error("failed to mark the store as corrupt", { error: messageOf(failure) });
  }
}

type MarkEnvironment = Pick<MemberEnvironment, "fileSystem" | "logger">;

/** If the fatal error shows that the data is an older copy, records that for `kvorum repair`. */
export function rememberRollback(
  error: unknown,
  { path }: DataDirectory,
  environment: MarkEnvironment,
): void {
  if (!(error instanceof LostEntriesError)) return;
  environment.logger.error("this member has lost entries that it had acknowledged", {
    hint: "its data is an older copy, or the disk has lost writes. To see the plan that loses least, run 'kvorum repair'",
  });
  changeMark(path, environment, (mark) => mark.write(error.index));
}

/** Call this when the member has caught up with a leader. */
export function clearRollback({ path }: DataDirectory, environment: MarkEnvironment): void {
  changeMark(path, environment, (mark) => {
    if (mark.read() !== null) mark.remove();
  });
}

function changeMark(
  path: string,
  { fileSystem, logger }: MarkEnvironment,
  change: (mark: RollbackMark) => void,
): void {
  try {
    change(new RollbackMark(fileSystem, path));
  } catch (failure) {
    logger.error("failed to update the rollback mark", { error: messageOf(failure) });
  }
}
