/**
 * Spares followers the appends that only tell a commit index, while writes follow each other so closely
 * that the next one tells it as well. For a caller who writes in a loop these notices are a third of all
 * messages, and each wakes a follower. docs/spec/peer-protocol.md 6.
 *
 * A notice waits only if entries came right behind the last one, and never for a follower that has lately
 * forwarded a request: its clients wait for the commit. Raft takes a notice that is left out as it takes
 * a lost one.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { COMMIT_NOTICE_WAIT_MS, FORWARDING_MEMORY_MS } from "../common/limits.ts";

/** Timers count whole milliseconds: a notice with less time left does not wait for another one. */
const LEAST_WAIT_MS = 0.5;

interface Follower {
  waiting: raftpb.Message | null;
  /** When raft gave the first notice that no entries have followed; null without one. */
  noticeMs: number | null;
  isInRun: boolean;
  forwardedMs: number;
}

export interface CommitNoticesOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** For notices that have waited in vain. */
  readonly send: (messages: readonly raftpb.Message[]) => void;
}

export class CommitNotices {
  readonly #options: CommitNoticesOptions;
  readonly #followers = new Map<bigint, Follower>();
  #timer: TimerHandle | null = null;

  constructor(options: CommitNoticesOptions) {
    this.#options = options;
  }

  /** What is to leave now, of these messages and of the notices that wait. */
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

  /** Before raft gets the messages. */
  received(messages: readonly raftpb.Message[]): void {
    for (let i = 0; i < messages.length; i++) {
      const { type, from } = messages[i]!;
      if (type !== MessageType.MsgProp && type !== MessageType.MsgReadIndex) continue;
      const follower = this.#followers.get(from);
      if (follower !== undefined) follower.forwardedMs = this.#options.clock.monotonicMs();
    }
  }

  /** Sends what waits. */
  readonly flush = (): void => {
    this.#timer?.cancel();
    this.#timer = null;
    const leaving: raftpb.Message[] = [];
    this.#release(leaving);
    if (leaving.length > 0) this.#options.send(leaving);
  };

  /** Before the way to the member is closed: a notice may tell it of its removal. */
  forget(id: bigint): void {
    this.flush();
    this.#followers.delete(id);
  }

  #keeps(append: raftpb.Message): boolean {
    const { clock, timers } = this.#options;
    const nowMs = clock.monotonicMs();
    const follower = this.#followers.get(append.to) ?? this.#add(append.to);
    // Every append tells the newest commit index.
    follower.waiting = null;
    // Raft's mark on an append that tells nothing else, and wants no answer.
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

  /** The notice for which it was set may be gone, and a younger one waiting. */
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
