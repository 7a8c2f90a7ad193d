/** Drives a member's backups: decides whether it is the writer, and tracks the state of the archive. */

import { type ChainSummary, endpointOrigin } from "@kvorum/archive/settings";
import { messageOf, parseSize } from "@kvorum/base";
import type { ExtensionHost, MemberReport } from "@kvorum/server/extension";
import { pause } from "@kvorum/transport";
import type { ArchiverStatus, BackupSettings } from "../writer/protocol.ts";
import {
  type BackupState,
  type ClusterBackupStatus,
  type MemberBackupStatus,
  type NewFull,
  stateOf,
} from "../writer/status.ts";
import { ArchiverLink, type StartArchiver } from "./archiver-link.ts";
import { type Candidate, shouldWrite } from "./election.ts";
import type { Flags } from "./flags.ts";
import {
  CLOCK_SAMPLE_MS,
  MIN_TAKEOVER_MS,
  STATUS_ERROR_CHARACTERS,
  TAKEOVER_INTERVALS,
  USUAL_SYNC_MS,
  VACANCY_POLL_MS,
} from "./limits.ts";

const IDLE: ArchiverStatus = {
  chain: null,
  archived: null,
  neededIndex: null,
  lastFull: null,
  lastVerified: null,
  activity: null,
  errors: {},
  holes: [],
};

export class Backups {
  readonly link: ArchiverLink;
  /**
   * The time of the newest full backup known to this member or reported by the writer. 0 if there
   * is none.
   */
  lastFullMs = 0;
  lastVerifiedMs = 0;
  readonly #host: ExtensionHost<Flags>;
  readonly #settings: BackupSettings;
  readonly #endpoint: string;
  readonly #takeoverMs: number;
  readonly #retention: { firstIndex: number; readonly maxBytes: number };
  #status = IDLE;
  #lastFullIndex = 0;
  /** When the member started to serve clients, in monotonic time. */
  #startMs: number | null = null;
  /**
   * Why the last call to the archiver failed. The archiver cannot report the error itself if it is
   * not running.
   */
  #syncError: string | null = null;
  #isWriter: boolean;
  /** When this member last made progress as the writer. */
  #progressMs = 0;
  #isBackingUp = false;
  #triedHoles = "";
  /** The writer's chain, if its last status showed that this member has no hole to fill. */
  #settledChain: string | null = null;
  #isBackfilling = false;
  #listing: Promise<ChainSummary[]> | null = null;

  constructor(host: ExtensionHost<Flags>, settings: BackupSettings, startArchiver: StartArchiver) {
    this.#host = host;
    this.#settings = settings;
    this.#endpoint =
      settings.location.kind === "s3" ? endpointOrigin(settings.s3, process.env) : "";
    this.#takeoverMs = Math.max(MIN_TAKEOVER_MS, TAKEOVER_INTERVALS * settings.segmentIntervalMs);
    // With a directory destination, every member is a writer and has its own chains, because the
    // directory might not be shared between members.
    this.#isWriter = settings.location.kind === "directory";
    this.#retention = { firstIndex: 0, maxBytes: parseSize(host.flags["backup-max-backlog"])! };
    host.retainLog(this.#retention);
    // Otherwise the standbys would keep following this member's outdated status.
    host.stopping.addEventListener("abort", () => {
      if (host.failure !== null && settings.location.kind === "s3") this.#isWriter = false;
    });
    this.link = new ArchiverLink(host, settings, startArchiver, (status) => {
      if (status.archived?.index !== this.#status.archived?.index && status.archived !== null) {
        this.#progressMs = host.clock.monotonicMs();
      }
      this.#status = status;
      this.#noteArchive(status);
    });
  }

  get isWriter(): boolean {
    return this.#isWriter;
  }

  get lagSeconds(): number {
    return Math.round(this.link.marks.lagMs(this.#host.clock.monotonicMs())) / 1000;
  }

  /** How long ago the next full snapshot was due. None is due while the cluster is idle. */
  get fullOverdueSeconds(): number {
    const { clock, replica } = this.#host;
    if (this.#startMs === null || replica.applied.index <= this.#lastFullIndex) return 0;
    const overdueMs =
      this.lastFullMs === 0
        ? clock.monotonicMs() - this.#startMs
        : clock.wallMs() - this.lastFullMs - this.#settings.fullIntervalMs;
    return Math.max(0, Math.floor(overdueMs / 1000));
  }

  get state(): BackupState {
    return this.#startMs === null ? "starting" : stateOf(this.status());
  }

  async sampleClockContinuously(): Promise<void> {
    const { stopping, timers } = this.#host;
    while (!stopping.aborted) {
      // After a failure, the clock reports that the member may be behind.
      if ((await this.link.clock.catchUp()) === null) this.link.mark();
      await pause(CLOCK_SAMPLE_MS, stopping, timers);
    }
  }

  /**
   * Archives the last entries at shutdown. A standby does so too, because the writer may have
   * stopped already, and no member may remain to take over.
   */
  async flush(): Promise<void> {
    if (this.#startMs === null || this.#host.failure !== null) return;
    const { index } = this.link.mark();
    if (index > this.link.marks.settled.index) await this.link.flush(this.#settledChain);
  }

  /** Calls the archiver once per interval while this member is the writer. */
  async writeContinuously(): Promise<void> {
    const { clock, stopping, timers } = this.#host;
    const { segmentIntervalMs } = this.#settings;
    this.link.mark();
    this.#startMs = this.#progressMs = clock.monotonicMs();
    while (!stopping.aborted) {
      const startMs = clock.monotonicMs();
      const delayMs = this.#isWriter
        ? segmentIntervalMs
        : Math.min(segmentIntervalMs, VACANCY_POLL_MS);
      if (this.#isWriter) await this.#sync();
      await pause(Math.max(0, startMs + delayMs - clock.monotonicMs()), stopping, timers);
    }
  }

  async #sync(): Promise<void> {
    try {
      await (await this.link.calls()).sync();
      this.#progressMs = this.#host.clock.monotonicMs();
      this.#syncError = null;
    } catch (error) {
      const message = messageOf(error);
      const isReported = Object.values(this.#status.errors).includes(message);
      if (!isReported && !this.#host.stopping.aborted) this.link.countFailure("segment", message);
      this.#syncError = isReported ? null : message;
    }
  }

  /** Chooses the writer among the members with the same S3 destination. */
  async electContinuously(): Promise<void> {
    const { clock, log, replica, stopping, timers } = this.#host;
    let writerSeenMs = clock.monotonicMs();
    while (!stopping.aborted) {
      const reports = await this.#host.clusterStatus();
      const peers: Candidate[] = [];
      for (const report of reports) {
        const status = report.isLocal ? null : sectionOf(report);
        if (status?.destination !== this.#settings.location.url) continue;
        // Compare the endpoints, because two S3 services can have buckets with the same name.
        if (status.endpoint !== this.#endpoint) continue;
        peers.push(this.#candidate(report.member.ID, status));
        if (status.role === "writer" && !this.#isWriter) this.#followWriter(status);
      }
      const hasWriter = peers.some(({ isWriter, isHealthy }) => isWriter && isHealthy);
      if (hasWriter) writerSeenMs = clock.monotonicMs();
      const isViewComplete = reports.every(
        (report) =>
          report.state === "unsupported" ||
          (report.state === "reported" && report.status.isServing),
      );
      const mayTakeOver = isViewComplete || clock.monotonicMs() - writerSeenMs >= this.#takeoverMs;
      const isWriter = shouldWrite(this.#candidate(replica.id, this.status()), peers, mayTakeOver);
      if (isWriter !== this.#isWriter && !stopping.aborted) {
        log.info(isWriter ? "became the backup writer" : "another member is the backup writer");
        this.#isWriter = isWriter;
        this.#progressMs = clock.monotonicMs();
        // A requested backup still needs the chain, and releases it afterwards.
        if (!isWriter && !this.#isBackingUp) this.#release();
      }
      const { segmentIntervalMs } = this.#settings;
      const isSettled = isWriter || hasWriter;
      await pause(
        isSettled ? segmentIntervalMs : Math.min(segmentIntervalMs, VACANCY_POLL_MS),
        stopping,
        timers,
      );
    }
  }

  #candidate(id: bigint, { role, healthy, chain }: MemberBackupStatus): Candidate {
    const isLeader = id === this.#host.replica.status().leaderId;
    return {
      id,
      isLeader,
      isWriter: role === "writer",
      isHealthy: healthy,
      hasChain: chain !== null,
    };
  }

  /** The release call is not awaited, because the archiver may be waiting for the destination. */
  #release(): void {
    this.#syncError = null;
    this.link
      .calls()
      .then((calls) => calls.release())
      .catch((error: unknown) => this.#host.reportFailure("release", error));
  }

  /** A standby keeps its log until it has tried to fill the holes that the writer reports. */
  #followWriter(status: ArchiverStatus): void {
    const holes = status.holes.join();
    const isUntried = holes !== "" && holes !== this.#triedHoles;
    this.#noteArchive(isUntried ? { ...status, neededIndex: null } : status);
    if (isUntried && !this.#isBackfilling) void this.#backfill(holes);
  }

  async #backfill(holes: string): Promise<void> {
    this.#isBackfilling = true;
    try {
      await (await this.link.calls()).backfill();
      this.#triedHoles = holes;
    } catch (error) {
      this.link.countFailure("listing", messageOf(error));
    } finally {
      this.#isBackfilling = false;
    }
  }

  #noteArchive({ chain, archived, neededIndex, lastFull, lastVerified }: ArchiverStatus): void {
    this.#settledChain = neededIndex === null ? null : chain;
    if (archived !== null) this.link.marks.archived(archived.index);
    if (archived !== null && neededIndex !== null) {
      this.link.marks.settle(archived.index, chain);
      this.#retention.firstIndex = neededIndex;
    }
    if (lastFull !== null) {
      this.lastFullMs = Date.parse(lastFull.time);
      this.#lastFullIndex = lastFull.index;
    }
    if (lastVerified !== null) this.lastVerifiedMs = Date.parse(lastVerified.time);
  }

  status(): MemberBackupStatus {
    const { clock, failure, replica } = this.#host;
    const { location, segmentIntervalMs } = this.#settings;
    const idleMs = clock.monotonicMs() - this.#progressMs;
    const isStalled = idleMs > this.#takeoverMs + segmentIntervalMs;
    const isDelayed = this.#isWriter && idleMs > segmentIntervalMs + USUAL_SYNC_MS;
    const segment = failure ?? this.#syncError;
    const errors = {
      ...this.#status.errors,
      ...(segment === null ? {} : { segment }),
    };
    const wait = `nothing has been archived for ${Math.floor(idleMs / 1000)} s; check that ${this.#endpoint || location.url} responds`;
    const isIsolated = replica.leaderSilenceMs >= this.#takeoverMs;
    const stall = isIsolated
      ? "the member has no contact with a leader"
      : this.#isWriter && isStalled
        ? wait
        : null;
    return {
      ...this.#status,
      ...(stall !== null && { stall }),
      ...(isDelayed && { delay: wait }),
      errors: Object.fromEntries(
        Object.entries(errors).map(([name, text]) => [
          name,
          text.slice(0, STATUS_ERROR_CHARACTERS),
        ]),
      ),
      activity: failure === null ? this.#status.activity : null,
      destination: location.url,
      endpoint: this.#endpoint,
      role: this.#isWriter ? "writer" : "standby",
      healthy: failure === null && stall === null,
      lagSeconds: this.lagSeconds,
    };
  }

  async clusterStatus(): Promise<ClusterBackupStatus> {
    const members = (await this.#host.clusterStatus()).map((report) => ({
      id: report.member.ID.toString(16),
      name: report.member.name,
      reachable: report.state !== "unreachable",
      backup: sectionOf(report),
    }));
    return { members };
  }

  /**
   * Takes a full backup now. This also works on a standby, which then writes concurrently with the
   * writer.
   */
  async backUpNow(): Promise<NewFull> {
    if (this.#isBackingUp) throw new Error("a requested backup is already in progress");
    this.#isBackingUp = true;
    try {
      return await (await this.link.calls()).backUpNow(this.#isWriter);
    } finally {
      this.#isBackingUp = false;
      if (!this.#isWriter) this.#release();
    }
  }

  /** Concurrent callers share one listing. */
  list(): Promise<ChainSummary[]> {
    this.#listing ??= this.link
      .calls()
      .then((calls) => calls.list())
      .finally(() => {
        this.#listing = null;
      });
    return this.#listing;
  }
}

/** Returns null if the member takes no backups, or publishes them in an unknown format. */
function sectionOf(report: MemberReport): MemberBackupStatus | null {
  if (report.state !== "reported") return null;
  const section: Partial<MemberBackupStatus> = report.status.sections["backup"] ?? {};
  const isComplete =
    typeof section.destination === "string" &&
    typeof section.healthy === "boolean" &&
    Object.keys(IDLE).every((field) => field in section);
  return isComplete ? (section as MemberBackupStatus) : null;
}
