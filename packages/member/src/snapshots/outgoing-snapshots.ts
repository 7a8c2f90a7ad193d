/**
 * Snapshots for followers that need entries which this leader has no more. Raft's own message only
 * triggers one: what is sent is the state as applied when its turn comes, with its database as a
 * bbolt file, or as a copy of the engine's for a member that takes such. docs/spec/apply.md 9;
 * docs/spec/peer-protocol.md 7.
 *
 * While one is on its way, and until the follower has caught up or HOLD_MS have passed, the log in
 * memory keeps its entries: otherwise the follower would need the next snapshot at once.
 *
 * Raft asks again as soon as it hears of a failure. To a follower that takes none, with a full disk
 * for example, the whole database would go several times a second; so raft hears of further
 * failures in a row after a growing pause.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { PeerTransport, SnapshotBody } from "@kvorum/peer";
import type { raftpb } from "@kvorum/proto";
import type { Progress } from "@kvorum/raft";
import { StorageError, type StoreCopies } from "@kvorum/storage";
import { encodeSnapshotTree, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { MAX_WAITING_SNAPSHOTS } from "../common/limits.ts";
import { copyDatabase, type ExportedDatabase, exportDatabase } from "../disk/database-export.ts";
import type { Disk } from "../disk/disk.ts";
import type { FileJobs } from "../disk/file-jobs.ts";

/** Entries are kept that long after a transfer, in milliseconds. */
const HOLD_MS = 30_000;
/** After the second failure in a row; doubled with each that follows. */
const FIRST_PAUSE_MS = 200;
const MAX_PAUSE_MS = 5000;

export interface OutgoingSnapshotsOptions {
  readonly disk: Disk;
  readonly files: FileJobs;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Null: bbolt files are all that this member can send. */
  readonly copies: StoreCopies | null;
  /** Resolves when the backend holds a fresh checkpoint of the key index, or none can be had. */
  readonly checkpointed: () => Promise<void>;
  /** The message could not be sent: raft has to know. */
  readonly dropped: (id: bigint) => void;
  /** Tells raft how a transfer ended; on a failure it asks for the next snapshot. */
  readonly reported: (id: bigint, outcome: "finish" | "failure") => void;
  readonly failed: (error: unknown) => void;
}

export class OutgoingSnapshots {
  readonly #options: OutgoingSnapshotsOptions;
  /** Set by `attach`, before raft runs. */
  #transport!: PeerTransport;
  #waiting: raftpb.Message[] = [];
  #isExporting = false;
  #hasStopped = false;
  /** Members that a snapshot is on its way to. */
  readonly #sending = new Set<bigint>();
  /** Until when entries are kept for whom. */
  readonly #heldUntilMs = new Map<bigint, number>();
  /** Followers whose last transfers failed, and what raft will hear of the last one. */
  readonly #failing = new Map<bigint, { readonly pauseMs: number; readonly report: TimerHandle }>();

  constructor(options: OutgoingSnapshotsOptions) {
    this.#options = options;
  }

  /** The transport tells this part how its transfers end, so it is opened after it. */
  attach(transport: PeerTransport): void {
    this.#transport = transport;
  }

  /** Takes a MsgSnap of raft. */
  add(message: raftpb.Message): void {
    if (
      this.#hasStopped ||
      this.#waiting.length >= MAX_WAITING_SNAPSHOTS ||
      this.#sending.has(message.to)
    ) {
      this.#options.dropped(message.to);
      return;
    }
    this.#sending.add(message.to);
    this.#waiting.push(message);
    if (!this.#isExporting) this.#export();
  }

  /** A transfer ended, well or not. */
  ended(id: bigint, outcome: "finish" | "failure"): void {
    const { clock, timers, reported } = this.#options;
    if (this.#sending.delete(id)) this.#heldUntilMs.set(id, clock.monotonicMs() + HOLD_MS);
    const before = this.#failing.get(id);
    before?.report.cancel();
    if (outcome === "finish") {
      this.#failing.delete(id);
      reported(id, outcome);
      return;
    }
    const pauseMs =
      before === undefined ? 0 : Math.min(MAX_PAUSE_MS, before.pauseMs * 2 || FIRST_PAUSE_MS);
    const report = timers.after(pauseMs, () => reported(id, outcome));
    this.#failing.set(id, { pauseMs, report });
  }

  /** The member is none any more. Of a snapshot on its way to it the transport tells no end. */
  removed(id: bigint): void {
    this.#sending.delete(id);
    this.#waiting = this.#waiting.filter(({ to }) => to !== id);
    this.#heldUntilMs.delete(id);
    this.#failing.get(id)?.report.cancel();
    this.#failing.delete(id);
  }

  /**
   * Followers that take entries again after a snapshot, or are none of a leader any more, need no
   * more than the usual ones.
   * @param options - progress: what raft knows of the followers; neededFrom: the index that the log
   *   keeps in any case.
   */
  releaseLog(options: {
    readonly progress: () => readonly Pick<Progress, "id" | "state" | "match">[];
    readonly neededFrom: number;
  }): void {
    if (this.#heldUntilMs.size === 0) return;
    const followers = options.progress();
    for (const id of this.#heldUntilMs.keys()) {
      const follower = followers.find((one) => one.id === id);
      const isCurrent =
        follower === undefined ||
        (follower.state === "replicate" && follower.match >= options.neededFrom);
      if (isCurrent) this.#heldUntilMs.delete(id);
    }
  }

  /** The log in memory must keep its entries. */
  get holdsLog(): boolean {
    if (this.#sending.size > 0) return true;
    if (this.#heldUntilMs.size === 0) return false;
    const nowMs = this.#options.clock.monotonicMs();
    for (const [id, untilMs] of this.#heldUntilMs) {
      if (untilMs <= nowMs) this.#heldUntilMs.delete(id);
    }
    return this.#heldUntilMs.size > 0;
  }

  stop(): void {
    this.#hasStopped = true;
    this.#waiting = [];
    for (const { report } of this.#failing.values()) report.cancel();
    this.#failing.clear();
  }

  /** One export serves everybody who waits for the same format when it is done. */
  #export(): void {
    const { copies, disk, failed, files, timers } = this.#options;
    const isCopy = copies !== null && this.#takesCopies(this.#waiting[0]!);
    this.#isExporting = true;
    const written = files.run((signal) =>
      isCopy ? this.#copy(copies, signal) : exportDatabase(disk, { timers, signal }),
    );
    written.then(
      (database) => {
        this.#isExporting = false;
        if (this.#hasStopped) {
          database.close();
          return;
        }
        const served = this.#waiting.filter((message) => !isCopy || this.#takesCopies(message));
        this.#waiting = this.#waiting.filter((message) => !served.includes(message));
        this.#send(database, served);
        if (this.#waiting.length > 0) this.#export();
      },
      (error: unknown) => {
        this.#isExporting = false;
        if (this.#hasStopped) return;
        if (error instanceof StorageError) this.#giveUp(error);
        else failed(error);
      },
    );
  }

  /** There is no room for the file, for example: the followers wait, and this member serves on. */
  #giveUp(error: StorageError): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { to } of waiting) {
      this.#options.logger.error("failed to write a snapshot for a follower", {
        "remote-peer-id": memberIdText(to),
        error: error.message,
      });
      this.ended(to, "failure");
    }
  }

  #takesCopies({ to }: raftpb.Message): boolean {
    const { copies } = this.#options;
    return copies !== null && this.#transport.snapshotFormatOf(to) === copies.format;
  }

  /** With a checkpoint of the key index in it, so that the follower need not read every record. */
  async #copy(copies: StoreCopies, signal: AbortSignal): Promise<ExportedDatabase> {
    await this.#options.checkpointed();
    return copyDatabase(this.#options.disk, copies, signal);
  }

  #send(database: ExportedDatabase, messages: readonly raftpb.Message[]): void {
    if (messages.length === 0) database.close();
    const { index, term, confState, membership, keyspace } = database;
    const snapshot = {
      data: encodeSnapshotTree(membership, keyspace),
      metadata: { index, term, confState },
    };
    let users = messages.length;
    for (const message of messages) {
      let isOpen = true;
      const body: SnapshotBody = {
        sizeBytes: database.sizeBytes,
        ...(database.format === undefined ? {} : { format: database.format }),
        read: (offset, length) => database.read(offset, length),
        close: () => {
          if (!isOpen) return;
          isOpen = false;
          if (--users === 0) database.close();
        },
      };
      this.#transport.sendSnapshot({ ...message, snapshot }, body);
    }
  }
}
