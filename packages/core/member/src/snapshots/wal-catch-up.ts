/**
 * Serves a lagging follower from the WAL once its entries have left the leader's memory. The
 * follower receives ordinary appends, so it may be any implementation. It receives a snapshot
 * instead if the WAL cannot be read, or if that is cheaper and it lacks more than the recent entries.
 *
 * The costs are compared only once. A follower that has started to catch up, or was sent a
 * snapshot, continues from the WAL however far it falls behind, as long as the segments exist.
 * Otherwise a follower on a slow link would need another snapshot after each one.
 */

import { type Clock, CorruptionError, type Scheduler, type Task } from "@kvorum/base";
import type { LogArchive, Progress } from "@kvorum/raft";
import { type LogRetention, MissingEntryError, StorageError } from "@kvorum/storage";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { MemberSettings } from "../common/member-options.ts";
import type { Disk } from "../disk/disk.ts";
import type { LogPosition, RecentLog } from "./recent-log.ts";
import { WalCursor } from "./wal-cursor.ts";

/** Caps the default of `catchUpLogBytes`, and is retained for a follower that is catching up. */
const MAX_RETAINED_BYTES = 4 * 2 ** 30;
/** By default, a smaller store is always sent as a snapshot, which takes a fraction of a second. */
const MIN_STORE_BYTES = 8 << 20;
/**
 * A catch-up is abandoned if the follower is unresponsive for this long. A follower also assumes
 * that a peer may still be catching up for this long after it has reconnected.
 */
const GRACE_MS = 120_000;

export interface WalCatchUpOptions {
  readonly disk: Pick<Disk, "backend" | "directory" | "fileSystem" | "log" | "wal">;
  readonly settings: Pick<MemberSettings, "catchUpLogBytes">;
  readonly recentLog: Pick<RecentLog, "ring" | "start">;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Pick<Logger, "info" | "warn">;
  /** Returns raft's progress for each member. The list is empty unless this member leads. */
  readonly progress: () => readonly Pick<Progress, "id" | "match" | "recentActive">[];
  /** Whether every peer has been connected since `sinceMs` or earlier. */
  readonly arePeersActiveSince: (sinceMs: number) => boolean;
  /** Called when a pending read for the follower has finished or failed. */
  readonly resume: (id: bigint) => void;
  readonly failed: (error: unknown) => void;
}

interface CatchUp {
  /** The entry after which the follower is served from the WAL. Its term is known for a snapshot. */
  readonly start: LogPosition;
  cursor: WalCursor | null;
  /** The scheduled read, if any. */
  task: Task | null;
  /** The size of the log from the cursor's first segment, until the costs have been compared. */
  undecidedBytes: number | null;
  needsSnapshot: boolean;
  activeMs: number;
}

export class WalCatchUp implements LogArchive {
  readonly #options: WalCatchUpOptions;
  readonly #followers = new Map<bigint, CatchUp>();
  #hasStopped = false;

  constructor(options: WalCatchUpOptions) {
    this.#options = options;
  }

  entriesFor(
    { id, match, next }: Pick<Progress, "id" | "match" | "next">,
    maxBytes: number,
  ): ReturnType<LogArchive["entriesFor"]> {
    if (this.#hasStopped) return "pending";
    const { disk, recentLog } = this.#options;
    const known = this.#followers.get(id);
    if (known === undefined && next > recentLog.start.index) {
      const recent = recentLog.ring.entriesFrom(next, maxBytes);
      if (recent !== null) return recent;
    }
    const catchUp = known !== undefined && next > known.start.index ? known : this.#admit(id, next);
    if (catchUp === null || catchUp.needsSnapshot) {
      this.#start(id, disk.log.snapshot().metadata!);
      return "compacted";
    }
    if (catchUp.cursor?.reaches(next) !== true) {
      const { index, term } = catchUp.start;
      catchUp.cursor = new WalCursor(disk, next, next === index + 1 ? term : null);
    }
    catchUp.cursor.release(match);
    const entries = catchUp.cursor.entriesFrom(next, maxBytes);
    if (entries === null) this.#scheduleRead(id, catchUp, next);
    return entries ?? "pending";
  }

  /** Drops the state of followers that have caught up, are unresponsive, or are no longer led. */
  tick(nowMs: number): void {
    if (this.#followers.size === 0) return;
    const { disk, progress } = this.#options;
    const members = progress();
    for (const [id, catchUp] of this.#followers) {
      const member = members.find((one) => one.id === id);
      if (member?.recentActive === true) catchUp.activeMs = nowMs;
      const isBehind = member !== undefined && member.match < disk.log.firstIndex() - 1;
      if (!isBehind || nowMs - catchUp.activeMs > GRACE_MS) this.#drop(id);
    }
  }

  /** The segments to keep for lagging members, in addition to those of `--max-wals`. */
  retentions(): LogRetention[] {
    const { arePeersActiveSince, clock, progress, recentLog } = this.#options;
    const recentFrom = (index: number): LogRetention => ({
      firstIndex: Math.max(index, recentLog.start.index),
      maxBytes: MAX_RETAINED_BYTES,
    });
    const maxBytes = this.#limitBytes;
    const members = progress();
    if (members.length === 0) {
      // This member may become the leader, but does not know how far its peers are.
      return arePeersActiveSince(clock.monotonicMs() - GRACE_MS)
        ? []
        : [{ firstIndex: 0, maxBytes }, recentFrom(0)];
    }
    return members.flatMap(({ id, match }) => {
      const start = this.#followers.get(id)?.start;
      if (start === undefined) return [{ firstIndex: match, maxBytes }, recentFrom(match)];
      return {
        firstIndex: Math.max(match, start.index),
        maxBytes: Math.max(maxBytes, MAX_RETAINED_BYTES),
      };
    });
  }

  stop(): void {
    this.#hasStopped = true;
    for (const id of this.#followers.keys()) this.#drop(id);
  }

  /** Applying a log takes at least twice as long as installing a snapshot of the same size. */
  get #limitBytes(): number {
    const { disk, settings } = this.#options;
    if (settings.catchUpLogBytes) return settings.catchUpLogBytes;
    const storeBytes = disk.backend.sizeInUseBytes;
    return storeBytes < MIN_STORE_BYTES ? 0 : Math.min(storeBytes / 2, MAX_RETAINED_BYTES);
  }

  /** Starts a catch-up at entry `next`. Returns null if the follower needs a snapshot instead. */
  #admit(id: bigint, next: number): CatchUp | null {
    const { start } = this.#options.recentLog;
    try {
      const size = this.#options.disk.wal.sizeFrom(next - 1);
      if (size === null) return null;
      if (next > start.index) {
        this.#announce(id, { "first-index": next });
        return this.#start(id, next === start.index + 1 ? start : { index: next - 1, term: null });
      }
      // The log of a restored cluster does not contain the restored data, so it cannot fill an empty
      // member.
      if (next === 1 || size.minBytes >= this.#limitBytes) return null;
      return this.#start(id, { index: next - 1, term: null }, size.maxBytes);
    } catch (error) {
      this.#report(id, error);
      return null;
    }
  }

  #start(id: bigint, start: CatchUp["start"], undecidedBytes: number | null = null): CatchUp {
    this.#drop(id);
    const activeMs = this.#options.clock.monotonicMs();
    const catchUp = {
      start,
      cursor: null,
      task: null,
      undecidedBytes,
      needsSnapshot: false,
      activeMs,
    };
    this.#followers.set(id, catchUp);
    return catchUp;
  }

  #drop(id: bigint): void {
    const task = this.#followers.get(id)?.task;
    if (task) this.#options.scheduler.cancel(task);
    this.#followers.delete(id);
  }

  #scheduleRead(id: bigint, catchUp: CatchUp, next: number): void {
    if (catchUp.task !== null) return;
    const { disk, recentLog, resume, scheduler } = this.#options;
    catchUp.task = () => {
      const index = disk.log.firstIndex() - 1;
      try {
        if (!catchUp.cursor!.step({ index, term: disk.log.term(index) as number })) return true;
        this.#compareCosts(id, catchUp);
      } catch (error) {
        catchUp.needsSnapshot = true;
        this.#report(id, error);
      }
      catchUp.task = null;
      resume(id);
      return false;
    };
    // After a failover, commits may wait for a follower that lacks only recent entries.
    scheduler.post(next > recentLog.start.index ? "history" : "background", catchUp.task);
  }

  /** The size of the missing log is known once the cursor has found its first entry. */
  #compareCosts(id: bigint, catchUp: CatchUp): void {
    if (catchUp.undecidedBytes === null) return;
    const bytes = catchUp.undecidedBytes - catchUp.cursor!.skippedBytes;
    catchUp.undecidedBytes = null;
    catchUp.needsSnapshot = bytes > this.#limitBytes;
    if (!catchUp.needsSnapshot)
      this.#announce(id, { "first-index": catchUp.start.index + 1, bytes });
  }

  #announce(id: bigint, fields: Readonly<Record<string, number>>): void {
    this.#options.logger.info("sending entries from the WAL to a lagging follower", {
      "remote-peer-id": memberIdText(id),
      ...fields,
    });
  }

  #report(id: bigint, error: unknown): void {
    const { failed, logger } = this.#options;
    const isUnreadable =
      error instanceof MissingEntryError ||
      error instanceof CorruptionError ||
      error instanceof StorageError;
    if (!isUnreadable) {
      failed(error);
      return;
    }
    logger.warn("failed to read the WAL for a lagging follower; sending a snapshot", {
      "remote-peer-id": memberIdText(id),
      error: error.message,
    });
  }
}
