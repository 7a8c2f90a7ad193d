/**
 * Decides when this member compares its history with its peers', and acts on the result. A member
 * that differs from a quorum stops. If there is no quorum with one history, CORRUPT is raised.
 * docs/spec/apply.md 6.4.
 */

import { backoff, type Clock, type TimerHandle, type Timers } from "@kvorum/base";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import {
  type ComparisonOptions,
  HistoryComparison,
  type Peer,
  type Relation,
} from "./history-comparison.ts";

/**
 * How long a startup waits for a hash or for an unresponsive peer. The comparison then continues in
 * the background.
 */
export const STARTUP_WAIT_MS = 1500;
/** After that wait, how often a startup checks whether the comparison of digests has finished. */
const STARTUP_POLL_MS = 100;
export const COMPARISON_INTERVAL_MS = 3_600_000;
const FIRST_RETRY_MS = 1000;
/** An unscheduled comparison waits for this multiple of the previous one's duration. */
const IDLE_FACTOR = 10;

/** This member's keys differ from those of a quorum. */
export class DivergedHistory extends Error {
  override readonly name = "DivergedHistory";

  constructor(memberId: bigint, reason: string) {
    super(
      `${memberIdText(memberId)} found data inconsistency with peers: ${reason}. ` +
        "This member may have the only good copy, and its data has been kept. To continue with that data, " +
        "stop the other members and run 'kvorum recover' here. To continue with theirs, replace this member",
    );
  }
}

export interface HistoryMonitorOptions extends ComparisonOptions {
  readonly id: bigint;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly store: ComparisonOptions["store"] & { readonly isLarge: boolean };
  /** All members, including this one. */
  readonly members: () => readonly Peer[];
  readonly isLeader: () => boolean;
  /** The durable record that this member has stopped because of a difference. */
  readonly mark: { readonly exists: boolean; write(): void; remove(): void };
  readonly startupWaitMs: number;
  /** Whether the comparison at startup includes the hashes, as the periodic one does. */
  readonly hashesAtStartup: boolean;
  /** If not 0, the leader compares at this interval, and raises CORRUPT for a peer that differs. */
  readonly corruptCheckMs: number;
  /** An ID of 0 stands for the whole cluster. */
  readonly raiseAlarm: (memberId: bigint) => void;
  readonly failed: (error: unknown) => void;
}

export class HistoryMonitor {
  readonly #options: HistoryMonitorOptions;
  /** Lets the startup continue. Null before `start`, and once it has been called. */
  #admit: (() => void) | null = null;
  /** Whether a voter is known to differ, while no quorum is known to agree. */
  #isDisputed = false;
  #isConfirmed = false;
  #isStopped = false;
  #startupTimer: TimerHandle | null = null;
  #timer: TimerHandle | null = null;
  #dueMs = Number.POSITIVE_INFINITY;
  #idleUntilMs = 0;
  /** Whether comparisons include the hashes, until one of them is conclusive. */
  #needsHash = false;
  #lastHashMs = 0;
  #periodicDueMs = 0;
  #retriesCount = 0;
  #running: HistoryComparison | null = null;
  #hasPeerConnected = false;

  constructor(options: HistoryMonitorOptions) {
    this.#options = options;
  }

  /** Whether a quorum has agreed with this member since its startup. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /**
   * Call before the member takes part in Raft. A member that has stopped because of a difference
   * must not apply another history's entries, unless a quorum now has all of its own.
   * @throws DivergedHistory
   */
  async checkBeforeJoining(): Promise<void> {
    const { id, mark } = this.#options;
    if (!mark.exists) return;
    const comparison = new HistoryComparison(this.#options, true);
    const { voters, localVotes, quorum } = this.#configuration();
    const relations = await Promise.all(voters.map((peer) => comparison.comparePrefix(peer)));
    if (localVotes + relations.filter((relation) => relation === "same").length < quorum) {
      throw new DivergedHistory(
        id,
        "it differed from a quorum, and no quorum confirms its keys now",
      );
    }
    this.#isDisputed = true;
  }

  /** Returns how the history of the peer `id` relates to this member's, up to the local revision. */
  async comparePrefix(id: bigint): Promise<Relation> {
    const peer = this.#options.members().find((member) => member.id === id);
    if (peer === undefined || !this.#mayQuery(peer)) return "unknown";
    return await new HistoryComparison(this.#options, false).comparePrefix(peer);
  }

  /** Call once the member has published itself. Calls `admit` when it may serve clients. */
  start(admit: () => void): void {
    const { clock, startupWaitMs, hashesAtStartup } = this.#options;
    if (this.#isStopped) return;
    this.#admit = admit;
    this.#needsHash = hashesAtStartup;
    this.#lastHashMs = clock.monotonicMs();
    this.#periodicDueMs = this.#lastHashMs + this.#intervalMs;
    this.#admitAfter(startupWaitMs);
    this.#run();
  }

  /** A peer that connects may have restarted with other data, or may complete a quorum. */
  peerConnected(): void {
    this.#retriesCount = 0;
    if (this.#running !== null) this.#hasPeerConnected = true;
    else if (this.#timer !== null) this.#retrySoon();
  }

  stop(): void {
    this.#isStopped = true;
    this.#startupTimer?.cancel();
    this.#timer?.cancel();
  }

  get #intervalMs(): number {
    return this.#options.corruptCheckMs || COMPARISON_INTERVAL_MS;
  }

  #admitAfter(delayMs: number): void {
    this.#startupTimer = this.#options.timers.after(delayMs, () => {
      const { voters } = this.#configuration();
      if (this.#running?.awaitsOnlyDigests(voters) === true) this.#admitAfter(STARTUP_POLL_MS);
      else this.#admitUnlessDisputed();
    });
  }

  #run(): void {
    const { clock, failed, mark } = this.#options;
    const startMs = clock.monotonicMs();
    const needsHash = this.#needsHash;
    if (needsHash) this.#lastHashMs = startMs;
    // The difference that stopped a marked member may show only in the hash.
    this.#running = new HistoryComparison(this.#options, needsHash || mark.exists);
    this.#hasPeerConnected = false;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#compare(this.#running)
      .then((isConclusive) => {
        const nowMs = clock.monotonicMs();
        this.#running = null;
        this.#idleUntilMs = this.#admit === null ? nowMs + IDLE_FACTOR * (nowMs - startMs) : 0;
        this.#admitUnlessDisputed();
        if (isConclusive) {
          this.#retriesCount = 0;
          this.#needsHash = false;
        }
        // A peer that keeps reconnecting must not postpone the periodic hash.
        if (needsHash) this.#periodicDueMs = nowMs + this.#intervalMs;
        this.#schedule(Math.max(0, this.#periodicDueMs - nowMs), true);
        if (!isConclusive || this.#hasPeerConnected) this.#retrySoon();
      })
      .catch(failed);
  }

  #retrySoon(): void {
    const idleMs = this.#idleUntilMs - this.#options.clock.monotonicMs();
    const maxMs = this.#admit === null ? COMPARISON_INTERVAL_MS : 4 * FIRST_RETRY_MS;
    const delayMs = Math.max(backoff(this.#retriesCount++, FIRST_RETRY_MS, maxMs), idleMs);
    this.#schedule(Math.min(delayMs, COMPARISON_INTERVAL_MS), false);
  }

  /** Schedules a comparison. A retry can only move the scheduled one forward. */
  #schedule(delayMs: number, isPeriodic: boolean): void {
    const { clock, timers, corruptCheckMs, isLeader } = this.#options;
    const dueMs = clock.monotonicMs() + delayMs;
    if (this.#isStopped || (dueMs >= this.#dueMs && !isPeriodic)) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = timers.after(delayMs, () => {
      // Only the leader compares at the interval of --corrupt-check-time.
      const isOverdue = clock.monotonicMs() - this.#lastHashMs >= COMPARISON_INTERVAL_MS;
      const isSkipped = isPeriodic && corruptCheckMs > 0 && this.#isConfirmed && !isLeader();
      if (isSkipped && !isOverdue) {
        this.#schedule(corruptCheckMs, true);
        return;
      }
      this.#needsHash ||= isPeriodic;
      this.#run();
    });
  }

  /** Runs one comparison. Resolves with false if it must be retried. */
  async #compare(comparison: HistoryComparison): Promise<boolean> {
    const { id, logger, failed, mark, raiseAlarm } = this.#options;
    const { voters, learners, localVotes, quorum } = this.#configuration();
    const checksPeers = this.#options.corruptCheckMs > 0 && this.#options.isLeader();
    const relations = new Map<Peer, Relation>();
    const votersThat = (...wanted: Relation[]): Peer[] =>
      voters.filter((peer) => wanted.includes(relations.get(peer) ?? "unknown"));
    const hasQuorum = (): boolean => localVotes + votersThat("same", "other hash").length >= quorum;
    if (hasQuorum()) this.#confirm();
    await Promise.all(
      (checksPeers ? [...voters, ...learners] : voters).map(async (peer) => {
        const relation = this.#mayQuery(peer) ? await comparison.compare(peer) : "unknown";
        if (this.#isStopped) return;
        relations.set(peer, relation);
        if (relation === "differs" || relation === "other hash") {
          logger.warn("found different hash values from remote peer", {
            "local-member-id": memberIdText(id),
            "local-member-revision": comparison.revision,
            "remote-peer-id": memberIdText(peer.id),
            hint: "run 'kvorum doctor --deep'",
          });
        }
        if (hasQuorum()) this.#confirm();
        else if (votersThat("differs").length > 0) this.#isDisputed = true;
      }),
    );
    if (this.#isStopped) return true;
    const differing = votersThat("differs");
    for (const [peer, relation] of checksPeers ? relations : []) {
      if (relation === "other hash" || (relation === "differs" && hasQuorum())) raiseAlarm(peer.id);
    }
    if (hasQuorum()) return true;
    if (differing.length === 0) {
      this.#isDisputed = mark.exists;
      return !votersThat("unknown").some((peer) => this.#mayQuery(peer));
    }
    const isOutvoted = await comparison.agree(differing, quorum);
    if (this.#isStopped) return true;
    if (isOutvoted === true) {
      const ids = differing.map((peer) => memberIdText(peer.id)).join(", ");
      mark.write();
      failed(new DivergedHistory(id, `a quorum (${ids}) has other keys`));
      return true;
    }
    if (isOutvoted === null || localVotes === 0 || votersThat("unknown").length > 0) {
      if (this.#admit !== null)
        logger.warn("not serving clients until a quorum confirms this member's keys");
      return false;
    }
    logger.error("the members have different keys, and no quorum agrees; raising CORRUPT", {
      hint: "run 'kvorum doctor --deep'",
    });
    raiseAlarm(0n);
    // The operator needs the client port to examine the members and to remove them.
    this.#isDisputed = false;
    return true;
  }

  /** Go etcd blocks its commits while it hashes, which takes seconds in a large store. */
  #mayQuery({ id }: Peer): boolean {
    const { corruptCheckMs, isGo, isLeader, store } = this.#options;
    return !isGo(id) || !store.isLarge || (corruptCheckMs > 0 && isLeader());
  }

  #configuration() {
    const { id, members } = this.#options;
    const all = members();
    const peers = all.filter((member) => member.id !== id);
    const voters = peers.filter(({ isLearner }) => !isLearner);
    const localVotes = all.some((member) => member.id === id && !member.isLearner) ? 1 : 0;
    return {
      voters,
      learners: peers.filter(({ isLearner }) => isLearner),
      localVotes,
      quorum: Math.floor((voters.length + localVotes) / 2) + 1,
    };
  }

  #confirm(): void {
    const { mark } = this.#options;
    this.#isConfirmed = true;
    this.#isDisputed = false;
    if (mark.exists) mark.remove();
    this.#admitUnlessDisputed();
  }

  #admitUnlessDisputed(): void {
    if (this.#isDisputed || this.#isStopped) return;
    const admit = this.#admit;
    this.#admit = null;
    this.#startupTimer?.cancel();
    admit?.();
  }
}
