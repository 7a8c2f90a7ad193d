/**
 * Detects that this member cannot serve requests that need a quorum. It cannot distinguish a
 * partition from an outage of the whole cluster. docs/decisions/0017-isolated-members.md.
 *
 * Time is counted in ticks, so that a pause of this process is not mistaken for a partition. Slow
 * applying is not a cause either, because under overload it affects all members.
 */

import type { Logger } from "@kvorum/telemetry";
import type { IsolationState, IsolationView } from "../common/interfaces.ts";

/** Election timeouts without contact until the member is cut off. A normal election is shorter. */
export const ISOLATED_ELECTIONS = 2;
/** Election timeouts of being cut off until the leader is considered lost. */
const LOST_ELECTIONS = 3;
/** Bounds the work of one tick. */
const MAX_ENDED_WAITS_PER_TICK = 500;

export interface ContactSample {
  /** Whether this member is the leader, or has received a message from it since the last tick. */
  readonly isInContact: boolean;
  /** The ticks for which read index requests have had no response. */
  readonly unconfirmedTicks: number;
  /** The highest index that is known to be committed, and the end of the local log. */
  readonly committedIndex: number;
  readonly lastIndex: number;
  /** See `DiskStalls.blocksApplying`. */
  readonly isWaitingForDisk: boolean;
  readonly isRestoring: boolean;
}

export class Isolation implements IsolationView {
  state: IsolationState = "connected";
  readonly #electionTicks: number;
  readonly #logger: Pick<Logger, "info" | "warn">;
  readonly #listeners: (() => void)[] = [];
  readonly #waits = new Set<() => void>();
  /** The committed index at each tick of the last ISOLATED_ELECTIONS, oldest first. */
  readonly #committedIndexes: number[];
  #isLagging = false;
  #silentTicks = 0;
  #defragmentations = 0;

  constructor(electionTicks: number, logger: Pick<Logger, "info" | "warn">) {
    this.#electionTicks = electionTicks;
    this.#logger = logger;
    this.#committedIndexes = new Array<number>(ISOLATED_ELECTIONS * electionTicks).fill(0);
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  whenLost(callback: () => void): () => void {
    this.#waits.add(callback);
    return () => void this.#waits.delete(callback);
  }

  /** Reports a defragmenting member as behind until the returned function is called. */
  markBehind(): () => void {
    this.#defragmentations++;
    return () => void this.#defragmentations--;
  }

  /** Call when this member steps down as the leader for lack of a quorum. */
  quorumLost(): void {
    this.#silentTicks = ISOLATED_ELECTIONS * this.#electionTicks;
  }

  /** Call when a leader becomes known, so that requests are accepted before the next tick. */
  leaderFound(): void {
    this.#silentTicks = 0;
    if (this.state !== "behind") this.#enter("connected", "");
  }

  tick(sample: ContactSample): void {
    const { isInContact, unconfirmedTicks, isWaitingForDisk, isRestoring } = sample;
    this.#committedIndexes.push(sample.committedIndex);
    // The lag must halve before it is over, because each change of state moves the clients' streams.
    const dueIndex = this.#committedIndexes[this.#isLagging ? this.#electionTicks : 0]!;
    this.#isLagging = sample.lastIndex < dueIndex;
    this.#committedIndexes.shift();
    this.#silentTicks = isInContact ? 0 : this.#silentTicks + 1;
    const elections = Math.max(this.#silentTicks, unconfirmedTicks) / this.#electionTicks;
    if (elections < ISOLATED_ELECTIONS) {
      if (isRestoring) this.#enter("behind", "installing a snapshot");
      else if (isWaitingForDisk) this.#enter("behind", "waiting for the local disk");
      else if (this.#isLagging) this.#enter("behind", "catching up with the leader's log");
      else this.#enter(this.#defragmentations > 0 ? "behind" : "connected", "defragmenting");
      return;
    }
    const isLost = elections >= ISOLATED_ELECTIONS + LOST_ELECTIONS;
    const reason = isInContact ? "no response to read index requests" : "no contact with a leader";
    this.#enter(isLost ? "lost" : "cut off", reason);
    if (isLost) this.#endWaits();
  }

  #enter(state: IsolationState, reason: string): void {
    if (state === this.state) return;
    if (state === "connected") this.#logger.info("member is no longer isolated");
    else if (this.state === "connected") this.#logger.warn("member is isolated", { reason });
    this.state = state;
    for (const listener of this.#listeners) listener();
  }

  #endWaits(): void {
    let count = 0;
    for (const callback of this.#waits) {
      if (count++ === MAX_ENDED_WAITS_PER_TICK) return;
      this.#waits.delete(callback);
      callback();
    }
  }
}
