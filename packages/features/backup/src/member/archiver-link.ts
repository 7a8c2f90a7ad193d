/**
 * The member's side of its archiver process. The archiver reads the entries from the WAL files
 * itself, so the member's thread only records time marks and exports full snapshots.
 */

import { join, resolve } from "node:path";
import { FeatureAssertionError } from "@kvorum/base";
import type { ExtensionHost } from "@kvorum/server/extension";
import { counter, createMetrics } from "@kvorum/telemetry";
import type { BackupProcess } from "../writer/child-process.ts";
import type {
  ArchiverCalls,
  ArchiverStatus,
  BackupSettings,
  Mark,
  MemberCalls,
  Operation,
} from "../writer/protocol.ts";
import { OPERATIONS } from "../writer/protocol.ts";
import { EpochClock } from "./epoch-clock.ts";
import type { Flags } from "./flags.ts";
import { FAILURE_LOG_INTERVAL_MS, MARK_INTERVAL_MS } from "./limits.ts";
import { snapshotSource } from "./snapshot-source.ts";
import { TimeMarks } from "./time-marks.ts";

const LOG_MESSAGES: Partial<Record<Operation, string>> = {
  gap: "the backup has a gap",
  damage: "the backup archive is damaged",
};

export type StartArchiver = (member: MemberCalls) => BackupProcess<ArchiverCalls>;

export class ArchiverLink {
  readonly marks = new TimeMarks();
  readonly clock: EpochClock;
  readonly countFailure: MemberCalls["countFailure"];
  readonly #host: ExtensionHost<Flags>;
  readonly #settings: BackupSettings;
  readonly #startArchiver: StartArchiver;
  readonly #handlers: MemberCalls;
  #process: BackupProcess<ArchiverCalls> | null = null;
  #attached: Promise<BackupProcess<ArchiverCalls>> | null = null;
  #isStopped = false;

  constructor(
    host: ExtensionHost<Flags>,
    settings: BackupSettings,
    startArchiver: StartArchiver,
    setStatus: (status: ArchiverStatus) => void,
  ) {
    this.#host = host;
    this.#settings = settings;
    this.#startArchiver = startArchiver;
    this.clock = new EpochClock(host);
    this.countFailure = failureReporter(host);
    this.#handlers = {
      ...snapshotSource(host, this.clock),
      setStatus,
      currentMark: () => this.#afterSync(this.mark()),
      confirm: () => {
        const { applied, revision } = host.replica;
        return this.clock.isCurrent
          ? { index: applied.index, revision, ...this.clock.read() }
          : null;
      },
      settled: () => this.marks.settled,
      marksFrom: (index, count) => this.#afterSync(this.marks.from(index, count)),
      catchUp: async () => {
        const error = await this.clock.catchUp();
        if (error !== null) throw error;
        return this.#afterSync(this.mark());
      },
      logInfo: (message, fields) => host.log.info(message, fields),
      countFailure: this.countFailure,
      assertionFailed: (message) => {
        host.reportFailure("archiver", new FeatureAssertionError(message));
        return this.stop();
      },
    };
    let isMarkDue = false;
    host.onApplied(() => {
      if (isMarkDue) return;
      isMarkDue = true;
      host.timers.after(MARK_INTERVAL_MS, () => {
        isMarkDue = false;
        this.mark();
      });
    });
  }

  mark(): Mark {
    const { clock, replica } = this.#host;
    return this.marks.add(
      {
        ...replica.applied,
        revision: replica.revision,
        ...this.clock.read(),
      },
      clock.monotonicMs(),
    );
  }

  /** Delays marks until the WAL has their entries. The archiver would take a missing one for a gap. */
  async #afterSync<Marks>(marks: Marks): Promise<Marks> {
    if (await this.#host.replica.logSynced()) return marks;
    throw new Error("the member stopped before its WAL was synced");
  }

  /** Starts the process. Rejects if the settings are invalid. */
  async start(): Promise<BackupProcess<ArchiverCalls>> {
    if (this.#isStopped) throw new Error(this.#host.failure ?? "the member is shutting down");
    const child = this.#startArchiver(this.#handlers);
    this.#process = child;
    let isConfigured = false;
    void child.exited.then((error) => {
      this.#process = this.#attached = null;
      if (this.#isStopped) return;
      this.#handlers.closeSnapshot();
      if (isConfigured) this.#host.reportFailure("archiver", error);
    });
    try {
      await child.calls.configure(this.#settings);
      isConfigured = true;
      return child;
    } catch (error) {
      child.kill();
      await child.exited;
      throw error;
    }
  }

  /** Returns the archiver's RPC interface. Restarts the archiver process if it has exited. */
  async calls(): Promise<BackupProcess<ArchiverCalls>["calls"]> {
    this.#attached ??= this.#attach();
    try {
      return (await this.#attached).calls;
    } catch (error) {
      this.#attached = null;
      throw error;
    }
  }

  async #attach(): Promise<BackupProcess<ArchiverCalls>> {
    const child = this.#process ?? (await this.start());
    const { flags, replica } = this.#host;
    const memberId = replica.id.toString(16);
    const snapDirectory = resolve(replica.directories.snap);
    await child.calls.attach({
      clusterId: replica.clusterId.toString(16),
      memberId,
      applySettings: replica.applySettings,
      walDirectory: resolve(replica.directories.wal),
      snapDirectory,
      workDirectory: join(
        resolve(flags["backup-work-dir"] || snapDirectory),
        `tmp-backup-${memberId}`,
      ),
    });
    return child;
  }

  /** Archives the remaining entries. If the shutdown stops waiting, it kills the archiver. */
  async flush(settledChain: string | null): Promise<void> {
    let unfinished = "the last writes were not archived";
    try {
      const calls = await this.calls();
      await calls.flush();
      unfinished = "the last writes were archived, but the search for holes did not finish";
      await calls.backfillAtShutdown(settledChain);
    } catch (error) {
      if (!this.#isStopped) throw error;
      this.#host.log.warn(`${unfinished} before shutdown; the disk or the destination is too slow`);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    const child = this.#process;
    child?.kill();
    await child?.exited;
    this.#handlers.closeSnapshot();
  }
}

function failureReporter({
  clock,
  log,
  metrics,
}: ExtensionHost<Flags>): MemberCalls["countFailure"] {
  const { failures } = createMetrics(metrics, {
    failures: counter(
      "kvorum_backup_failures_total",
      "Failed backup operations, gaps and damage.",
      "operation",
    ),
  });
  // Alert rules need the series to exist before the first failure.
  for (const operation of OPERATIONS) failures.child(operation);
  const loggedMs = new Map<Operation, number>();
  return (operation, error) => {
    failures.child(operation).add(1);
    const sinceMs = clock.monotonicMs() - (loggedMs.get(operation) ?? Number.NEGATIVE_INFINITY);
    if (operation !== "gap" && sinceMs < FAILURE_LOG_INTERVAL_MS) return;
    loggedMs.set(operation, clock.monotonicMs());
    log.warn(LOG_MESSAGES[operation] ?? "backup failed", { operation, error });
  };
}
