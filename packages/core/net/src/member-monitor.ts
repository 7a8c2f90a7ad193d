/**
 * Lets a proxy leave a member that accepts connections but cannot serve them, because it is frozen
 * or cut off from its peers. Only members that are in use are checked. A member is left only if
 * another one is healthy, so an election or a total outage interrupts nothing.
 */

import type { TimerHandle, Timers } from "@kvorum/base";

export const MEMBER_CHECK_INTERVAL_MS = 1000;
const CHECK_TIMEOUT_MS = 2000;

export interface MemberMonitorOptions<Member> {
  readonly members: () => readonly Member[];
  /** Resolves with null if the member cannot be checked. A rejection means that it is unhealthy. */
  readonly isHealthy: (member: Member, timeoutMs: number) => Promise<boolean | null>;
  readonly onAvoided: (member: Member) => void;
  readonly timers: Timers;
}

export class MemberMonitor<Member> {
  readonly #options: MemberMonitorOptions<Member>;
  /** The monitored members, each with the callbacks that abandon its requests. */
  readonly #uses = new Map<Member, Set<() => void>>();
  readonly #avoided = new Set<Member>();
  #timer: TimerHandle | null = null;
  #isClosed = false;

  constructor(options: MemberMonitorOptions<Member>) {
    this.#options = options;
  }

  /** Returns `members` with the unhealthy ones last. */
  order(members: readonly Member[]): readonly Member[] {
    const avoided = this.#avoided;
    return members.toSorted((a, b) => Number(avoided.has(a)) - Number(avoided.has(b)));
  }

  /** Calls `abandon` if the member should be left. Returns a function that unregisters the callback. */
  guard(member: Member, abandon: () => void): () => void {
    const uses = this.#uses.get(member) ?? new Set();
    this.#uses.set(member, uses.add(abandon));
    this.#schedule();
    return () => void uses.delete(abandon);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#isClosed || this.#uses.size === 0) return;
    this.#timer ??= this.#options.timers.after(
      MEMBER_CHECK_INTERVAL_MS,
      () => void this.#reviewAll(),
    );
  }

  async #reviewAll(): Promise<void> {
    await Promise.all([...this.#uses].map(([member, uses]) => this.#review(member, uses)));
    this.#timer = null;
    this.#schedule();
  }

  async #review(member: Member, uses: Set<() => void>): Promise<void> {
    if (await this.#shouldLeave(member)) {
      if (!this.#avoided.has(member)) this.#options.onAvoided(member);
      this.#avoided.add(member);
      for (const abandon of [...uses]) abandon();
      if (this.#options.members().includes(member)) return;
    }
    this.#avoided.delete(member);
    if (uses.size === 0) this.#uses.delete(member);
  }

  async #shouldLeave(member: Member): Promise<boolean> {
    const others = this.#options.members().filter((other) => other !== member);
    if (others.length === 0 || (await this.#check(member)) !== false) return false;
    const results = await Promise.all(others.map((other) => this.#check(other)));
    // Check again, because an election may have finished since the first check.
    return results.includes(true) && (await this.#check(member)) === false && !this.#isClosed;
  }

  async #check(member: Member): Promise<boolean | null> {
    return (
      !this.#isClosed &&
      (await this.#options.isHealthy(member, CHECK_TIMEOUT_MS).catch(() => false))
    );
  }
}
