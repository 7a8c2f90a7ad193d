/**
 * Runs the steps of loading a store that take time in proportion to its size. They yield to the
 * event loop, so that probes and peers are served, and are logged while they last.
 */

import { runInSlices } from "@kvorum/base";
import {
  type Backend,
  type BackendView,
  type DataDirectory,
  fastCrc32c,
  LockedLog,
  type LogGate,
  type Repair,
  type SnapshotFiles,
  type StartSnapshot,
} from "@kvorum/storage";
import { loadKeyIndex, type StoredIndex } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { MemberEnvironment } from "../common/member-options.ts";

type StepEnvironment = Pick<MemberEnvironment, "clock" | "timers" | "logger">;

const FIRST_REPORT_MS = 1000;
const REPORT_INTERVAL_MS = 5000;

/**
 * Runs `work` to completion. Rejects with its error or the signal's reason.
 * @param step - describes the work in the log.
 */
export async function runLongStep<Result>(
  step: string,
  work: Generator<void, Result>,
  { clock, timers, logger }: StepEnvironment,
  signal?: AbortSignal,
): Promise<Result> {
  const startMs = clock.monotonicMs();
  const elapsed = (): number => Math.round(clock.monotonicMs() - startMs);
  let nextReportMs = FIRST_REPORT_MS;
  const onProgress = (): void => {
    if (elapsed() < nextReportMs) return;
    logger.info(step, { elapsed: `${elapsed()}ms` });
    nextReportMs = elapsed() + REPORT_INTERVAL_MS;
  };
  const result = await runInSlices(work, { timers, clock, signal, onProgress });
  if (elapsed() >= FIRST_REPORT_MS) logger.info(`finished ${step}`, { took: `${elapsed()}ms` });
  return result;
}

export function repairReport(logger: Logger): (repair: Repair) => void {
  return ({ file, backup, offset, removedBytes }) =>
    logger.warn("repaired the torn tail of the log", {
      path: file,
      "broken-path": backup,
      offset,
      "removed-bytes": removedBytes,
    });
}

/** Verifies the part of the log that a startup needs, repairs a torn tail, and chooses the snapshot. */
export async function verifyLog(
  { walDirectory: directory }: DataDirectory,
  snapshotFiles: SnapshotFiles,
  environment: StepEnvironment & Pick<MemberEnvironment, "fileSystem">,
): Promise<StartSnapshot> {
  const { fileSystem, logger } = environment;
  const work = LockedLog.openIncrementally({
    directory,
    fileSystem,
    likelyStarts: snapshotFiles.list().map(({ index }) => index),
    onRepair: repairReport(logger),
    onObsoleteCorruption: ({ message }) =>
      logger.warn("ignored a corrupt WAL segment that is no longer needed; check the disk", {
        error: message,
      }),
  });
  using log = await runLongStep("verifying the WAL", work, environment);
  return snapshotFiles.choose(log.records.snapshots);
}

/** Verifies the store as far as its last shutdown requires, and opens it. */
export async function openVerifiedBackend(
  { snapDirectory: directory }: DataDirectory,
  environment: StepEnvironment & Pick<MemberEnvironment, "engine">,
  hooks: { readonly logGate: LogGate; readonly onFailure: (error: unknown) => void },
): Promise<Backend> {
  const { engine } = environment;
  const verification = engine.verify?.(directory);
  if (verification) await runLongStep("verifying the store's pages", verification, environment);
  return engine.open({ isVerified: verification !== undefined, directory, ...hooks });
}

/** Loads the key index of the store at path `file` from `view`. */
export async function loadIndex(
  view: BackendView,
  file: string,
  environment: StepEnvironment & Pick<MemberEnvironment, "hashSeed">,
  signal?: AbortSignal,
): Promise<StoredIndex> {
  const expected = { count: view.count("key"), file };
  const work = loadKeyIndex(view, {
    crc32c: fastCrc32c,
    hashSeed: environment.hashSeed,
    expected,
  });
  return await runLongStep("loading the key index", work, environment, signal);
}
