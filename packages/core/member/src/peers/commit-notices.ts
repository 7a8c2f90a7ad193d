/**
 * Suppresses commit notices (appends that only carry a commit index) while writes are so frequent
 * that the next append carries the index anyway. For a client that writes in a loop, notices are a
 * third of all messages, and each wakes a follower. docs/spec/peer-protocol.md 6.
 *
 * A notice is delayed only if new entries closely followed the previous notice. It is never delayed
 * for a follower that recently forwarded a request, because that follower's clients are waiting for
 * the commit. Raft treats a suppressed notice as a lost message.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { COMMIT_NOTICE_WAIT_MS, FORWARDING_MEMORY_MS } from "../common/limits.ts";

/**
 * Timers have millisecond resolution, so a notice with less time left than this is sent
 * immediately.
 */
const LEAST_WAIT_MS = 0.5;

interface Follower {
  waiting: raftpb.Message | null;
  /**
   * When raft produced the first notice after the last append with entries. Null if there has been
   * no such notice.
   */
  noticeMs: number | null;
  isInRun: boolean;
  forwardedMs: number;
}

export interface CommitNoticesOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Sends delayed notices that no append has superseded. */
  readonly send: (messages: readonly raftpb.Message[]) => void;
}

export class CommitNotices {
  readonly #options: CommitNoticesOptions;
  readonly #followers = new Map<bigint, Follower>();
  #timer: TimerHandle | null = null;

  constructor(options: CommitNoticesOptions) {
    this.#options = options;
  }

  /** Returns the messages to send now, from `messages` and the delayed notices. */
  sift(messages: readonly raftpb.Message[]): raftpb.Message[] {
    const leaving: raftpb.Message[] = [];
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i]!;
      if (message.type === MessageType.MsgApp) {
        if (this.#keeps(message)) continue;
      } else if (this.#timer !== null) this.#release(leaving);
      leaving.push(message);
    }
    return leaving;
  }

  /** Records which followers forward requests. Call before raft receives the messages. */
  received(messages: readonly raftpb.Message[]): void {
    for (let i = 0; i < messages.length; i++) {
      const { type, from } = messages[i]!;
      if (type !== MessageType.MsgProp && type !== MessageType.MsgReadIndex) continue;
      const follower = this.#followers.get(from);
      if (follower !== undefined) follower.forwardedMs = this.#options.clock.monotonicMs();
    }
  }

  /** Sends all delayed notices. */
  readonly flush = (): void => {
    this.#timer?.cancel();
    this.#timer = null;
    const leaving: raftpb.Message[] = [];
    this.#release(leaving);
    if (leaving.length > 0) this.#options.send(leaving);
  };

  /**
   * Flushes delayed notices and drops the state of member `id`. Call before closing the connection
   * to that member, because a delayed notice may report that its removal is committed.
   */
  forget(id: bigint): void {
    this.flush();
    this.#followers.delete(id);
  }

  #keeps(append: raftpb.Message): boolean {
    const { clock, timers } = this.#options;
    const nowMs = clock.monotonicMs();
    const follower = this.#followers.get(append.to) ?? this.#add(append.to);
    // Every append carries the latest commit index, superseding a delayed notice.
    follower.waiting = null;
    // Raft sets `reject` on an append that only carries the commit index and needs no response.
    const isNotice = append.reject;
    if (!isNotice) {
      if (follower.noticeMs !== null) {
        follower.isInRun = nowMs - follower.noticeMs < COMMIT_NOTICE_WAIT_MS;
      }
      follower.noticeMs = null;
      return false;
    }
    follower.noticeMs ??= nowMs;
    if (!follower.isInRun || nowMs - follower.forwardedMs < FORWARDING_MEMORY_MS) return false;
    follower.waiting = append;
    this.#timer ??= timers.after(COMMIT_NOTICE_WAIT_MS, this.#onTimer);
    return true;
  }

  /**
   * Sends the delayed notices or restarts the timer. The notice that started the timer may have
   * been superseded, and a newer notice may not be due yet.
   */
  readonly #onTimer = (): void => {
    const { clock, timers } = this.#options;
    let oldestMs = Number.POSITIVE_INFINITY;
    for (const { waiting, noticeMs } of this.#followers.values()) {
      if (waiting !== null) oldestMs = Math.min(oldestMs, noticeMs!);
    }
    const leftMs = oldestMs + COMMIT_NOTICE_WAIT_MS - clock.monotonicMs();
    if (leftMs < LEAST_WAIT_MS || !Number.isFinite(leftMs)) this.flush();
    else this.#timer = timers.after(leftMs, this.#onTimer);
  };

  #add(id: bigint): Follower {
    const forwardedMs = Number.NEGATIVE_INFINITY;
    const follower = { waiting: null, noticeMs: null, isInRun: false, forwardedMs };
    this.#followers.set(id, follower);
    return follower;
  }

  #release(leaving: raftpb.Message[]): void {
    for (const follower of this.#followers.values()) {
      if (follower.waiting !== null) leaving.push(follower.waiting);
      follower.waiting = null;
    }
  }
}
