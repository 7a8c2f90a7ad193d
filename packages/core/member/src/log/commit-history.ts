/**
 * Records how far the cluster had committed at recent times, from messages that the member receives
 * anyway. The results are only displayed: Raft, reads and leases do not use them.
 *
 * A leader knows the commit index, and a follower reads it from the leader's appends. A heartbeat is
 * not evidence, because its commit index is capped at the follower's log. An append may have been in
 * flight for up to an election timeout plus the backlog of its stream, and for any length of time
 * after a loss of contact.
 */

/** One minute of writes at the default heartbeat interval. */
const MAX_OBSERVATIONS = 600;
/** Election timeouts after a loss of contact during which delayed messages may still arrive. */
const SETTLING_ELECTIONS = 2;
/** An isolated leader steps down within two election timeouts, and its followers notice it later. */
const DEPOSED_ELECTIONS = 3;

/** No entry after `index` was committed at `atMs`. */
interface Observation {
  readonly index: number;
  readonly term: number;
  readonly atMs: number;
  /** Replaces `atMs` once there is a later term, because the leader may already have been deposed. */
  readonly ifDeposedMs: number;
}

export interface CommitState {
  readonly term: number;
  readonly committedIndex: number;
  /** A new leader does not know the cluster's commit index until this is true. */
  readonly hasCommittedInTerm: boolean;
}

export class CommitHistory {
  readonly #state: CommitState;
  readonly #electionTimeoutMs: number;
  readonly #settlingTicks: number;
  readonly #observations: Observation[] = [];
  /** For each recent tick, oldest first: messages that arrive after it were sent after this time. */
  readonly #sentAfterMs: number[];
  #steadyTicks = 0;
  #hasAppendInTick = false;

  constructor(
    state: CommitState,
    settings: { readonly electionTimeoutMs: number; readonly heartbeatIntervalMs: number },
  ) {
    const electionTicks = Math.ceil(settings.electionTimeoutMs / settings.heartbeatIntervalMs);
    this.#state = state;
    this.#electionTimeoutMs = settings.electionTimeoutMs;
    this.#settlingTicks = SETTLING_ELECTIONS * electionTicks;
    this.#sentAfterMs = new Array<number>(DEPOSED_ELECTIONS * electionTicks).fill(-Infinity);
  }

  tick(nowMs: number, contact: { readonly leaderSilenceMs: number; readonly isIsolated: boolean }) {
    const isSteady = !contact.isIsolated && contact.leaderSilenceMs <= this.#electionTimeoutMs;
    this.#steadyTicks = isSteady ? this.#steadyTicks + 1 : 0;
    const times = this.#sentAfterMs;
    const isSettled = this.#steadyTicks > this.#settlingTicks;
    times.push(isSettled ? nowMs - this.#electionTimeoutMs : times.at(-1)!);
    times.shift();
    this.#hasAppendInTick = false;
  }

  /** Records the local commit index. Call only on the leader. */
  leading(nowMs: number): void {
    this.#observe(this.#state.committedIndex, nowMs);
  }

  /** Records the first usable append of each tick. Call before Raft processes the message. */
  received(append: { readonly term: number; readonly commit: number }, backlogMs = 0): void {
    if (this.#hasAppendInTick) return;
    if (append.term !== this.#state.term || append.commit < this.#state.committedIndex) return;
    this.#hasAppendInTick = this.#observe(append.commit, this.#sentAfterMs.at(-1)!, backlogMs);
  }

  /**
   * Returns a monotonic time before which no entry after `index` was committed, or -Infinity. The
   * result holds for the entries that this member has already received.
   */
  committedAfterMs(index: number): number {
    const found = this.#observations.findLast((observation) => observation.index <= index);
    if (found === undefined) return -Infinity;
    return found.term === this.#state.term ? found.atMs : found.ifDeposedMs;
  }

  #observe(index: number, atMs: number, backlogMs = 0): boolean {
    const { term, hasCommittedInTerm } = this.#state;
    if (!hasCommittedInTerm) return false;
    const observations = this.#observations;
    if (observations.at(-1)?.index === index) observations.pop();
    else if (observations.length === MAX_OBSERVATIONS) observations.shift();
    const ifDeposedMs = this.#sentAfterMs[0]! - backlogMs;
    observations.push({ index, term, atMs: atMs - backlogMs, ifDeposedMs });
    return true;
  }
}
