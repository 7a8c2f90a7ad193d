/**
 * Writes one member's backups. The member calls `sync` once per segment interval, and that call
 * writes the segments. Full snapshots, retention and verification run one at a time in the
 * background, so they never delay a segment.
 */

import { MissingEntryError } from "@kvorum/storage";
import { applyRetention } from "../archive/retention.ts";
import { summarize, summarizeFull, summarizePoint } from "../archive/summary.ts";
import { BackupError, messageOf } from "../errors.ts";
import type { Manifest } from "../format/metadata.ts";
import { chainName, manifestName } from "../format/names.ts";
import { CHAIN_CHECK_MS, MAX_RETRY_MS, SEGMENT_MARKS } from "../limits.ts";
import { describeProblem } from "../replay/verify.ts";
import { anchorOfSnapshot, ChainWriter, type WriterContext } from "./chain-writer.ts";
import type { ArchiverEnvironment } from "./environment.ts";
import type {
  ArchiverCalls,
  ArchiverStatus,
  BackupSettings,
  JobCalls,
  MemberCalls,
  Operation,
} from "./protocol.ts";
import type { Remote } from "./rpc.ts";

type Activity = NonNullable<ArchiverStatus["activity"]>;

export function openArchiver(
  environment: ArchiverEnvironment,
  calls: Remote<MemberCalls>,
): ArchiverCalls {
  let settings: BackupSettings;
  let archiver: Archiver;
  return {
    async configure(given) {
      settings = given;
      (await environment.openArchive(settings)).destination.close();
    },
    async attach(member) {
      const archive = await environment.openArchive(settings, member);
      const context = { environment, archive, settings, member };
      emptyWorkDirectory(context);
      archiver = new Archiver(context, calls);
    },
    sync: () => archiver.sync(),
    flush: () => archiver.flush(),
    release: () => archiver.release(),
    backUpNow: () => archiver.backUpNow(),
    list: () => archiver.list(),
  };
}

function emptyWorkDirectory({ environment: { fileSystem }, member }: WriterContext): void {
  fileSystem.removeTree(member.workDirectory);
  fileSystem.makeDirectory(member.workDirectory);
}

/** Runs tasks one after another. */
class Queue {
  #last: Promise<unknown> = Promise.resolve();
  size = 0;

  run<Result>(task: () => Promise<Result>): Promise<Result> {
    this.size++;
    const result = this.#last.then(task).finally(() => this.size--);
    // The caller handles the failure.
    this.#last = result.catch(() => {});
    return result;
  }
}

class Archiver {
  readonly #context: WriterContext;
  readonly #calls: Remote<MemberCalls>;
  readonly #clock: ArchiverEnvironment["clock"];
  readonly #segments = new Queue();
  readonly #background = new Queue();
  #writer: ChainWriter | null = null;
  /**
   * The name of the new chain to start. Null until the archiver has determined that it cannot
   * resume an existing chain.
   */
  #newChain: string | null = null;
  #chainCheckedMs = 0;
  #activity: Activity | null = null;
  #lastVerified: ArchiverStatus["lastVerified"] = null;
  readonly #errors = new Map<Operation, { readonly message: string; readonly count: number }>();
  /** The earliest monotonic time at which each activity may run again. */
  readonly #notBeforeMs: Record<Activity, number> = { full: 0, retention: 0, verify: 0 };

  constructor(context: WriterContext, calls: Remote<MemberCalls>) {
    this.#context = context;
    this.#calls = calls;
    this.#clock = context.environment.clock;
  }

  async sync(): Promise<void> {
    await this.#segments.run(() => this.#record("segment", () => this.#openAndWrite()));
    if (this.#background.size === 0) {
      // Failures have been recorded.
      this.#background.run(() => this.#runDueWork()).catch(() => {});
    }
    const failure = this.#errors.get("full");
    if (this.#writer === null && failure !== undefined) throw new BackupError(failure.message);
  }

  flush(): Promise<void> {
    return this.#segments.run(() => this.#record("segment", () => this.#writeSegments()));
  }

  release(): Promise<void> {
    return this.#segments.run(async () => {
      this.#writer = this.#newChain = this.#lastVerified = null;
      this.#notBeforeMs.verify = 0;
      this.#errors.clear();
      await this.#publish();
    });
  }

  async backUpNow() {
    await this.#calls.catchUp();
    await this.#segments.run(() => this.#record("segment", () => this.#openAndWrite()));
    const full = await this.#background.run(() => this.#run("full", () => this.#takeFull()));
    await this.flush();
    return { ...summarizeFull(full), chain: full.chain };
  }

  async list() {
    const { archive } = this.#context;
    return summarize(archive, await archive.chains());
  }

  // Segments ---------------------------------------------------------------------------------

  async #openAndWrite(): Promise<void> {
    if (this.#writer === null && this.#newChain === null) {
      this.#writer = await ChainWriter.resume(this.#context, () => this.#calls.catchUp());
      if (this.#writer === null) this.#startChain();
      else
        await this.#calls.logInfo("resumed the backup chain", {
          chain: this.#writer.name,
          index: this.#writer.end.index,
        });
    }
    await this.#checkChain();
    await this.#writeSegments();
  }

  #startChain(): void {
    this.#writer = null;
    this.#newChain = chainName(
      this.#clock.wallMs(),
      this.#context.environment.random
        .below(2 ** 32)
        .toString(16)
        .padStart(8, "0"),
    );
  }

  /**
   * Checks that the chain still exists. New segments would be useless if the archive has been
   * emptied or its mount has disappeared.
   */
  async #checkChain(): Promise<void> {
    if (this.#writer === null || this.#clock.monotonicMs() - this.#chainCheckedMs < CHAIN_CHECK_MS)
      return;
    const name = manifestName(this.#writer.name, this.#writer.lastFull.index);
    const exists = (await this.#context.archive.destination.read(name, 0, 1)) !== null;
    this.#chainCheckedMs = this.#clock.monotonicMs();
    if (!exists) await this.#reportGap(`${name} has been deleted`);
  }

  async #writeSegments(): Promise<void> {
    const writer = this.#writer;
    if (writer === null) return;
    try {
      const goal = await this.#calls.currentMark();
      while (writer.end.index < goal.index) {
        const marks = await this.#calls.marksFrom(writer.end.index + 1, SEGMENT_MARKS);
        if (!(await writer.writeSegment(marks))) return;
        await this.#publish();
      }
    } catch (error) {
      if (!(error instanceof MissingEntryError)) throw error;
      await this.#reportGap(
        `${error.message}, so chain ${writer.name} ends at index ${writer.end.index}`,
      );
    }
  }

  async #reportGap(reason: string): Promise<void> {
    this.#startChain();
    await this.#calls.countFailure("gap", `${reason}; starting a new chain`);
  }

  // Background work --------------------------------------------------------------------------

  async #runDueWork(): Promise<void> {
    const { verifyIntervalMs } = this.#context.settings;
    const mayRun = (activity: Activity) => this.#clock.monotonicMs() >= this.#notBeforeMs[activity];
    if (mayRun("full") && (await this.#isFullDue()))
      await this.#run("full", () => this.#takeFull());
    const chain = this.#writer?.name;
    if (chain === undefined) return;
    if (mayRun("retention")) await this.#run("retention", () => this.#removeExpired());
    if (mayRun("verify") && verifyIntervalMs > 0)
      await this.#run("verify", () => this.#verify(chain));
  }

  async #isFullDue(): Promise<boolean> {
    const { fullIntervalMs, recipients } = this.#context.settings;
    const last = this.#writer?.lastFull;
    if (last === undefined) return this.#newChain !== null;
    const isStale =
      this.#clock.wallMs() - last.timeMs >= fullIntervalMs ||
      `${last.recipients}` !== `${recipients}`;
    return isStale && (await this.#calls.currentMark()).index > last.index;
  }

  async #takeFull(): Promise<Manifest> {
    const writer = this.#writer;
    const name = writer?.name ?? this.#newChain;
    if (name === null) throw new BackupError("another member has become the backup writer");
    const start = writer?.lastFull.chainStart ?? null;
    const { environment, member, settings } = this.#context;
    let full: Manifest;
    try {
      const { position, paths } = await environment.spool(this.#calls, member.workDirectory);
      const fields = {
        chain: name,
        ...position,
        clusterId: member.clusterId,
        memberId: member.memberId,
        anchor: anchorOfSnapshot(this.#context, position),
        retentionMs: settings.retentionMs,
        recipients: settings.recipients,
      };
      full = await environment.runJob("normal", (job) =>
        job.full(settings, member, { paths, fields, chainStart: start }),
      );
    } finally {
      emptyWorkDirectory(this.#context);
    }
    if (writer !== null) writer.lastFull = full;
    else if (this.#newChain === name) {
      this.#writer = ChainWriter.after(this.#context, full);
      this.#newChain = null;
    }
    this.#notBeforeMs.retention = 0;
    const { index, revision } = full;
    await this.#calls.logInfo("archived a full snapshot", {
      chain: name,
      index,
      revision,
      "size-bytes": full.db.sizeBytes,
    });
    return full;
  }

  async #removeExpired(): Promise<void> {
    const { archive, member, settings } = this.#context;
    const { retentionMs: windowMs, keepDaily, fullIntervalMs } = settings;
    const policy = { windowMs, keepDaily, clusterId: member.clusterId };
    const { removedCount, warnings } = await applyRetention(
      archive,
      policy,
      this.#clock.wallMs(),
      (full) => this.#runReplayJob((job) => job.verifyReplacement(settings, member, full)),
    );
    this.#notBeforeMs.retention = this.#clock.monotonicMs() + fullIntervalMs;
    if (removedCount > 0)
      await this.#calls.logInfo("removed expired backups", { objects: removedCount });
    if (warnings.length > 0) throw new BackupError(warnings.join("; "));
  }

  async #runReplayJob<Result>(call: (job: Remote<JobCalls>) => Promise<Result>) {
    try {
      return await this.#context.environment.runJob("low", call);
    } finally {
      // A job that was killed leaves its temporary files behind.
      emptyWorkDirectory(this.#context);
    }
  }

  async #verify(chain: string): Promise<void> {
    const { member, settings } = this.#context;
    const { depth, problems } = await this.#runReplayJob((job) =>
      job.verify(settings, member, chain),
    );
    this.#notBeforeMs.verify = this.#clock.monotonicMs() + settings.verifyIntervalMs;
    if (problems[0] !== undefined) {
      const others = problems.length > 1 ? ` (and ${problems.length - 1} more problems)` : "";
      throw new BackupError(`${describeProblem(problems[0])}${others}`);
    }
    this.#lastVerified = { time: new Date(this.#clock.wallMs()).toISOString(), depth };
    await this.#calls.logInfo(
      depth === "replay"
        ? "verified the backup by replaying it"
        : "verified only the checksums of the backup; a replay needs --backup-age-identity-file",
      { chain },
    );
  }

  /** Runs an activity. After a failure, it is retried with exponential backoff. */
  async #run<Result>(activity: Activity, work: () => Promise<Result>): Promise<Result> {
    this.#activity = activity;
    await this.#publish();
    try {
      return await this.#record(activity, work);
    } catch (error) {
      const backoffMs =
        this.#context.settings.segmentIntervalMs * 2 ** (this.#errors.get(activity)?.count ?? 1);
      const retryMs = this.#clock.monotonicMs() + Math.min(backoffMs, MAX_RETRY_MS);
      this.#notBeforeMs[activity] = Math.max(this.#notBeforeMs[activity], retryMs);
      throw error;
    } finally {
      this.#activity = null;
      await this.#publish();
    }
  }

  // Status -----------------------------------------------------------------------------------

  async #record<Result>(operation: Operation, work: () => Promise<Result>): Promise<Result> {
    try {
      const result = await work();
      this.#errors.delete(operation);
      return result;
    } catch (error) {
      const message = messageOf(error);
      this.#errors.set(operation, {
        message,
        count: (this.#errors.get(operation)?.count ?? 0) + 1,
      });
      await this.#calls.countFailure(operation, message);
      throw error;
    } finally {
      await this.#publish();
    }
  }

  #publish(): Promise<void> {
    const writer = this.#writer;
    return this.#calls.setStatus({
      chain: writer?.name ?? null,
      archived: writer && summarizePoint(writer.end),
      neededIndex: writer?.neededIndex ?? null,
      lastFull: writer && summarizeFull(writer.lastFull),
      lastVerified: this.#lastVerified,
      activity: this.#activity,
      errors: Object.fromEntries([...this.#errors].map(([name, { message }]) => [name, message])),
    });
  }
}
