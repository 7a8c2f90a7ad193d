/**
 * Writes one member's backups. The member calls `sync` once per segment interval, and that call
 * writes the segments. Full snapshots, retention and verification run one at a time in the
 * background, so they never delay a segment.
 */

import { randomBytes } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { MissingEntryError } from "@kvorum/storage";
import { applyRetention } from "../archive/retention.ts";
import { summarize, summarizeFull, summarizePoint } from "../archive/summary.ts";
import { BackupError, messageOf } from "../errors.ts";
import type { Manifest } from "../format/metadata.ts";
import { chainName, manifestName } from "../format/names.ts";
import { CHAIN_CHECK_MS, MAX_RETRY_MS, SEGMENT_MARKS } from "../limits.ts";
import { describeProblem } from "../replay/verify.ts";
import { ChainWriter, type WriterContext } from "./chain-writer.ts";
import { type jobs, runJob } from "./jobs.ts";
import { openArchive } from "./open-archive.ts";
import type {
  ArchiverCalls,
  ArchiverStatus,
  BackupSettings,
  MemberCalls,
  Operation,
} from "./protocol.ts";
import type { Remote } from "./rpc.ts";
import { takeFull } from "./take-full.ts";

type Activity = NonNullable<ArchiverStatus["activity"]>;

export function openArchiver(calls: Remote<MemberCalls>): ArchiverCalls {
  let settings: BackupSettings;
  let archiver: Archiver;
  return {
    async configure(given) {
      settings = given;
      (await openArchive(settings)).destination.close();
    },
    async attach(member) {
      await emptyDirectory(member.workDirectory);
      archiver = new Archiver(
        { archive: await openArchive(settings, member), settings, member },
        calls,
      );
    },
    sync: () => archiver.sync(),
    flush: () => archiver.flush(),
    release: () => archiver.release(),
    backUpNow: () => archiver.backUpNow(),
    list: () => archiver.list(),
  };
}

async function emptyDirectory(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true });
  await mkdir(path, { recursive: true });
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
    this.#newChain = chainName(Date.now(), randomBytes(4).toString("hex"));
  }

  /**
   * Checks that the chain still exists. New segments would be useless if the archive has been
   * emptied or its mount has disappeared.
   */
  async #checkChain(): Promise<void> {
    if (this.#writer === null || performance.now() - this.#chainCheckedMs < CHAIN_CHECK_MS) return;
    const name = manifestName(this.#writer.name, this.#writer.lastFull.index);
    const exists = (await this.#context.archive.destination.read(name, 0, 1)) !== null;
    this.#chainCheckedMs = performance.now();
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
    const mayRun = (activity: Activity) => performance.now() >= this.#notBeforeMs[activity];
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
      Date.now() - last.timeMs >= fullIntervalMs || `${last.recipients}` !== `${recipients}`;
    return isStale && (await this.#calls.currentMark()).index > last.index;
  }

  async #takeFull(): Promise<Manifest> {
    const writer = this.#writer;
    const name = writer?.name ?? this.#newChain;
    if (name === null) throw new BackupError("another member has become the backup writer");
    const start = writer?.lastFull.chainStart ?? null;
    const full = await takeFull(this.#context, this.#calls, { name, start });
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
    const { removedCount, warnings } = await applyRetention(archive, policy, Date.now(), (full) =>
      this.#runReplayJob((job) => job.verifyReplacement(settings, member, full)),
    );
    this.#notBeforeMs.retention = performance.now() + fullIntervalMs;
    if (removedCount > 0)
      await this.#calls.logInfo("removed expired backups", { objects: removedCount });
    if (warnings.length > 0) throw new BackupError(warnings.join("; "));
  }

  async #runReplayJob<Result>(call: (job: Remote<typeof jobs>) => Promise<Result>) {
    try {
      return await runJob("low", call);
    } finally {
      // A job that was killed leaves its temporary files behind.
      await emptyDirectory(this.#context.member.workDirectory);
    }
  }

  async #verify(chain: string): Promise<void> {
    const { member, settings } = this.#context;
    const { depth, problems } = await this.#runReplayJob((job) =>
      job.verify(settings, member, chain),
    );
    this.#notBeforeMs.verify = performance.now() + settings.verifyIntervalMs;
    if (problems[0] !== undefined) {
      const others = problems.length > 1 ? ` (and ${problems.length - 1} more problems)` : "";
      throw new BackupError(`${describeProblem(problems[0])}${others}`);
    }
    this.#lastVerified = { time: new Date().toISOString(), depth };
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
      const retryMs = performance.now() + Math.min(backoffMs, MAX_RETRY_MS);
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
