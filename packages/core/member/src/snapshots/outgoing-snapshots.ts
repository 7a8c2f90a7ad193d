/**
 * Sends snapshots to followers that need entries this leader has already compacted. Raft's message
 * is only a trigger: the snapshot contains the applied state at the time of the export. The
 * database is sent as a bbolt file, or as an LMDB copy if the follower accepts that format.
 * docs/spec/apply.md 9; docs/spec/peer-protocol.md 7.
 *
 * Raft retries as soon as a failure is reported. A follower that keeps failing, for example because
 * its disk is full, would be sent the whole database several times a second. Consecutive failures
 * are therefore reported with exponential backoff.
 */

import { backoff, type TimerHandle, type Timers } from "@kvorum/base";
import type { PeerTransport, SnapshotBody } from "@kvorum/peer";
import type { raftpb } from "@kvorum/proto";
import { StorageError, type StoreCopies } from "@kvorum/storage";
import { encodeSnapshotTree, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { MAX_WAITING_SNAPSHOTS } from "../common/limits.ts";
import {
  copyDatabase,
  type ExportedDatabase,
  exportDatabase,
  onClose,
} from "../disk/database-export.ts";
import type { Disk } from "../disk/disk.ts";
import type { FileJobs } from "../disk/file-jobs.ts";

/** Backoff after the second consecutive failure. It doubles with each further failure. */
const FIRST_PAUSE_MS = 200;
const MAX_PAUSE_MS = 5000;

export interface OutgoingSnapshotsOptions {
  readonly disk: Disk;
  readonly files: FileJobs;
  readonly logger: Logger;
  readonly timers: Timers;
  /** Starts timing an export, and returns the function to call when the export is closed. */
  readonly timeExport: () => () => void;
  /** Null if this member can only send bbolt files. */
  readonly copies: StoreCopies | null;
  /**
   * Resolves when the backend holds a fresh key index checkpoint, or when no checkpoint can be
   * created.
   */
  readonly checkpointed: () => Promise<void>;
  /** Notifies raft that the message could not be sent. */
  readonly dropped: (id: bigint) => void;
  /** Reports a transfer's outcome to raft, which requests another snapshot after a failure. */
  readonly reported: (id: bigint, outcome: "finish" | "failure") => void;
  readonly failed: (error: unknown) => void;
}

type SnapshotTransport = Pick<PeerTransport, "sendSnapshot" | "snapshotFormatOf">;

export class OutgoingSnapshots {
  readonly #options: OutgoingSnapshotsOptions;
  /** Set by `attach`, before raft runs. */
  #transport!: SnapshotTransport;
  #waiting: raftpb.Message[] = [];
  #isExporting = false;
  #hasStopped = false;
  /** Members with a snapshot queued or in flight. */
  readonly #sending = new Set<bigint>();
  /**
   * Followers whose last transfer failed, with their retries and the timer that reports the failure.
   */
  readonly #failing = new Map<bigint, { readonly retries: number; readonly report: TimerHandle }>();

  constructor(options: OutgoingSnapshotsOptions) {
    this.#options = options;
  }

  /**
   * Sets the transport. The transport is opened after this object is created, because it reports
   * transfer outcomes to this object.
   */
  attach(transport: SnapshotTransport): void {
    this.#transport = transport;
  }

  /** Queues a MsgSnap from raft. */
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

  /** Call when a transfer has finished or failed. */
  ended(id: bigint, outcome: "finish" | "failure"): void {
    if (this.#hasStopped) return;
    const { timers, reported } = this.#options;
    this.#sending.delete(id);
    const before = this.#failing.get(id);
    before?.report.cancel();
    if (outcome === "finish") {
      this.#failing.delete(id);
      reported(id, outcome);
      return;
    }
    const retries = before === undefined ? 0 : before.retries + 1;
    const pauseMs = retries === 0 ? 0 : backoff(retries - 1, FIRST_PAUSE_MS, MAX_PAUSE_MS);
    const report = timers.after(pauseMs, () => reported(id, outcome));
    this.#failing.set(id, { retries, report });
  }

  /**
   * Call when a member is removed. The transport reports no outcome for a snapshot that is in
   * flight to a removed member.
   */
  removed(id: bigint): void {
    this.#sending.delete(id);
    this.#waiting = this.#waiting.filter(({ to }) => to !== id);
    this.#failing.get(id)?.report.cancel();
    this.#failing.delete(id);
  }

  stop(): void {
    this.#hasStopped = true;
    this.#waiting = [];
    for (const { report } of this.#failing.values()) report.cancel();
    this.#failing.clear();
  }

  /**
   * Runs one export. When the export finishes, sends the result to all followers that are waiting
   * for that format.
   */
  #export(): void {
    const { copies, disk, failed, files, timers } = this.#options;
    const isCopy = copies !== null && this.#takesCopies(this.#waiting[0]!);
    this.#isExporting = true;
    const closed = this.#options.timeExport();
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
        this.#send(onClose(database, closed), served);
        if (this.#waiting.length > 0) this.#export();
      },
      (error: unknown) => {
        this.#isExporting = false;
        if (this.#hasStopped) return;
        if (error instanceof StorageError) this.#abort(error);
        else failed(error);
      },
    );
  }

  /**
   * Handles an export that failed, for example because the disk is full. The transfers fail, but
   * this member keeps serving.
   */
  #abort(error: StorageError): void {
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

  /**
   * Copies the store with a key index checkpoint, so that the follower need not read every record.
   */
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
        read: (offset, length, buffer) => {
          try {
            return database.read(offset, length, buffer);
          } catch (error) {
            // A StorageError fails only the transfer. Corruption also stops the member.
            if (!(error instanceof StorageError)) this.#options.failed(error);
            throw error;
          }
        },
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
