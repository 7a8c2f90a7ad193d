/**
 * Follows the waiters of one lock or election, whose holder is the oldest key under its prefix. A
 * waiter is superseded once a newer one has become the holder. That includes a waiter that gave up,
 * which would otherwise be restored ahead of the holder.
 */

export interface Waiter {
  readonly key: string;
  readonly createRevision: number;
  /** Whether it waits for a semaphore, in which a waiter can take over without being the oldest. */
  readonly isPermit: boolean;
}

/** Returns the prefix of a key `<prefix>/<lease in hex>`, which may end in a UUID. Otherwise null. */
export function queueOf(key: string, lease: bigint): string | null {
  const start = key.lastIndexOf("/") + 1;
  const id = /^(-?)0*([0-9a-f]+)(?:-[0-9a-f-]{36})?$/.exec(key.slice(start));
  return start > 0 && id !== null && id[1]! + id[2]! === lease.toString(16)
    ? key.slice(0, start)
    : null;
}

export class WaiterQueue {
  /** The waiters of the restored state, oldest first. */
  readonly #waiters: readonly Waiter[];
  /** The positions of those that have not been deleted. */
  readonly #alive: Map<string, number>;
  /** The keys of the waiters that arrived later and still exist, oldest first. */
  readonly #newcomers = new Set<string>();
  #first = 0;
  #last: number;
  /** Deleted waiters that are older than every remaining one. */
  #passed: string[] = [];
  /** The positions of the permits that the current revision has deleted. */
  readonly #justReleased: number[] = [];
  readonly #releasedPermits: string[] = [];

  constructor(waiters: readonly Waiter[]) {
    this.#waiters = waiters.toSorted((a, b) => a.createRevision - b.createRevision);
    this.#alive = new Map(this.#waiters.map(({ key }, position) => [key, position]));
    this.#last = waiters.length - 1;
  }

  put(key: string, createRevision: number): void {
    const position = this.#alive.get(key);
    if (position !== undefined) {
      if (this.#waiters[position]!.createRevision === createRevision) return;
      this.delete(key);
    }
    this.#newcomers.add(key);
  }

  delete(key: string): void {
    const position = this.#alive.get(key);
    if (position !== undefined && this.#waiters[position]!.isPermit)
      this.#justReleased.push(position);
    this.#alive.delete(key);
    this.#newcomers.delete(key);
  }

  /** Replaces the current waiters, after changes that were not observed. */
  reset(waiters: readonly Omit<Waiter, "isPermit">[]): void {
    const keys = new Set(waiters.map(({ key }) => key));
    for (const key of this.#alive.keys()) if (!keys.has(key)) this.delete(key);
    this.#newcomers.clear();
    for (const one of waiters.toSorted((a, b) => a.createRevision - b.createRevision))
      this.put(one.key, one.createRevision);
  }

  /** Returns the newly superseded waiters. Call it after all changes of a revision. */
  takeSuperseded(): string[] {
    const waiters = this.#waiters;
    const isDeleted = (position: number) => !this.#alive.has(waiters[position]!.key);
    while (this.#first < waiters.length && isDeleted(this.#first))
      this.#passed.push(waiters[this.#first++]!.key);
    while (this.#last >= 0 && isDeleted(this.#last)) this.#last--;

    let superseded: string[] = [];
    for (const position of this.#justReleased.splice(0))
      (position < this.#last ? superseded : this.#releasedPermits).push(waiters[position]!.key);
    if (this.#newcomers.size > 0) superseded = superseded.concat(this.#releasedPermits.splice(0));
    if (this.#passed.length === 0 || this.#alive.size + this.#newcomers.size === 0)
      return superseded;
    // A holder that acquires the lock again with the same lease has not handed it over.
    const [holder] = this.#alive.size > 0 ? [] : this.#newcomers;
    superseded = superseded.concat(this.#passed.filter((key) => key !== holder));
    this.#passed = this.#passed.filter((key) => key === holder);
    return superseded;
  }
}
