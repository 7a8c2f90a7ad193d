/**
 * Those who ask for the same lock with the same lease. etcd tells participants apart by
 * their leases, so all of these would get one place, and hold it together. Here one after the other has
 * the turn to ask. A lease is renewed by one process, which therefore knows all of them.
 */

import { bytesToLatin1 } from "@kvorum/base";
import type { Lease } from "../lease.ts";
import type { CallOptions } from "../options.ts";
import type { HoldingLease } from "./holding.ts";

const turnsOfLeases = new WeakMap<Lease, Map<string, LocalLockQueue>>();

export class LocalLockQueue {
  #isTaken = false;
  readonly #waiting = new Set<() => void>();
  /** Deletes the key of one that could not be released. */
  #leftover: HoldingLease["leave"] | null = null;
  /** Nobody needs these turns any more: a lease may serve for very many names. */
  readonly #forget: () => void;

  private constructor(forget: () => void) {
    this.#forget = forget;
  }

  /**
   * To be taken, or tried, at once.
   *
   * @param name - the whole key, with namespaces.
   */
  static of(lease: Lease, name: Uint8Array): LocalLockQueue {
    const byName = turnsOfLeases.get(lease) ?? new Map<string, LocalLockQueue>();
    turnsOfLeases.set(lease, byName);
    const key = bytesToLatin1(name);
    const turns = byName.get(key) ?? new LocalLockQueue(() => byName.delete(key));
    byName.set(key, turns);
    return turns;
  }

  /** Waits for the turn. Rejects with the signal's reason. */
  async take(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.tryTake()) return;
    await new Promise<void>((resolve, reject) => {
      const goOn = (): void => {
        signal.removeEventListener("abort", giveUp);
        resolve();
      };
      const giveUp = (): void => {
        this.#waiting.delete(goOn);
        reject(signal.reason);
      };
      this.#waiting.add(goOn);
      signal.addEventListener("abort", giveUp, { once: true });
    });
  }

  tryTake(): boolean {
    if (this.#isTaken) return false;
    this.#isTaken = true;
    return true;
  }

  /** Asks in one's turn, which is over where it fails or gives null. */
  async ask<Won>(signal: AbortSignal, work: () => Promise<Won>): Promise<Won> {
    let won: Won | null = null;
    try {
      await this.#leftover?.({ signal });
      this.#leftover = null;
      won = await work();
      return won;
    } finally {
      if (won === null) this.#pass();
    }
  }

  /** Releases what was won. The turn is over even where that fails: the next one tries it again. */
  releaseOf(held: HoldingLease): (options: CallOptions) => Promise<void> {
    let isOver = false;
    return async (options) => {
      try {
        await held.end(options);
      } catch (error) {
        if (!isOver) this.#leftover = held.leave;
        throw error;
      } finally {
        if (!isOver) this.#pass();
        isOver = true;
      }
    };
  }

  #pass(): void {
    const [next] = this.#waiting;
    if (next !== undefined) {
      this.#waiting.delete(next);
      next();
      return;
    }
    this.#isTaken = false;
    if (this.#leftover === null) this.#forget();
  }
}
