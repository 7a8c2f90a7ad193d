import { messageOf } from "@kvorum/base";
import { corruptionOf, type DataDirectory } from "@kvorum/storage";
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
