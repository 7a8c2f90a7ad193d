/**
 * Finds leases and lock queues by a time-sliced scan of the lease table. The table has no history, so
 * a lease or a waiter that appears or disappears during the scan may be missing.
 */

import {
  ALL_KEYS,
  type Calls,
  contains,
  linearize,
  openView,
  permittedParts,
} from "@kvorum/feature-kit";
import { isWaiter, waiterNames } from "@kvorum/locks";
import type { KeyValue } from "@kvorum/proto/mvccpb";
import { MAX_SAMPLE_ITEMS } from "../limits.ts";

/** Keys that a scan visits between yield points. */
const STEP_KEYS = 256;

const bytesOf = (key: string): Buffer => Buffer.from(key, "latin1");

interface FoundLease {
  readonly id: bigint;
  readonly keyCount: number;
  /** At most MAX_SAMPLE_ITEMS of the keys, sorted. */
  readonly keys: readonly Buffer[];
}

export interface LeasePage {
  readonly leases: readonly FoundLease[];
  /** The number of leases in all pages. */
  readonly count: number;
  readonly next: bigint | null;
}

/**
 * Returns the leases whose keys the caller may read, sorted by unsigned ID and starting at `from`.
 */
export async function findLeases(calls: Calls, from: bigint, limit: number): Promise<LeasePage> {
  const mayRead = await readPermission(calls);
  const { leases } = calls.host.replica;
  function* isReadable(id: bigint): Generator<void, boolean> {
    let visited = 0;
    for (const key of leases.attachedKeys(id)) {
      if (mayRead?.(key) === false) return false;
      if (++visited % STEP_KEYS === 0) yield;
    }
    return true;
  }
  function* scan() {
    const first = new Smallest<bigint, bigint>(limit + 1);
    let count = 0;
    for (const id of yield* leases.listInSteps()) {
      calls.throwIfCanceled();
      if (mayRead !== null) yield;
      if (mayRead !== null && !(yield* isReadable(id))) continue;
      const position = BigInt.asUintN(64, id);
      if (position >= BigInt.asUintN(64, from)) first.obtain(position, () => id);
      if (++count % STEP_KEYS === 0) yield;
    }
    const ids = first.sorted().map(([, id]) => id);
    return { leases: ids.slice(0, limit).map(describe), count, next: ids[limit] ?? null };
  }
  function describe(id: bigint): FoundLease {
    const keys: string[] = [];
    for (const key of leases.attachedKeys(id)) {
      // A key may have been attached since the lease was checked.
      if (mayRead?.(key) === false || keys.push(key) === MAX_SAMPLE_ITEMS) break;
    }
    return { id, keyCount: leases.keysCount(id), keys: keys.sort().map(bytesOf) };
  }
  return await calls.host.runSliced(scan());
}

interface FoundQueue<Participant> {
  readonly name: Buffer;
  /** The holder, then at most MAX_SAMPLE_ITEMS waiters in order. */
  readonly participants: readonly Participant[];
  /** The number of participants, including the holder. */
  readonly count: number;
}

/**
 * Returns the queues whose keys the caller may read, sorted by name and starting at `from`. Only a key
 * that is named after its lease reveals a queue, but every waiter key of that queue is then listed.
 */
export async function findQueues<Participant>(
  calls: Calls,
  from: Buffer,
  limit: number,
  convert: (entry: KeyValue) => Participant,
) {
  const mayRead = await readPermission(calls);
  const { replica } = calls.host;
  const start = from.toString("latin1");
  const newQueue = () => ({ count: 0, keys: new Smallest<number, Buffer>(1 + MAX_SAMPLE_ITEMS) });
  const first = new Smallest<string, ReturnType<typeof newQueue>>(limit + 1);
  function* visitLeasedKeys(visitorOf: (id: bigint) => (key: string) => boolean) {
    let visited = 0;
    for (const id of yield* replica.leases.listInSteps()) {
      calls.throwIfCanceled();
      const visit = visitorOf(id);
      for (const key of replica.leases.attachedKeys(id)) {
        if (visit(key) || ++visited % STEP_KEYS === 0) yield;
      }
      if (++visited % STEP_KEYS === 0) yield;
    }
  }
  const nameOf = (key: string): string => key.slice(0, key.lastIndexOf("/"));
  function* scan() {
    yield* visitLeasedKeys((id) => {
      const suffixes = waiterNames(id).map((name) => `/${name}`);
      return (key) => {
        const isCandidate = suffixes.some((suffix) => key.endsWith(suffix));
        if (isCandidate && nameOf(key) >= start && mayRead?.(key) !== false)
          first.obtain(nameOf(key), newQueue);
        return isCandidate;
      };
    });
    const found = first.sorted();
    const byName = new Map(found);
    const addWaiter = (key: string): boolean => {
      const queue = key.includes("/") ? byName.get(nameOf(key)) : undefined;
      if (queue === undefined || mayRead?.(key) === false) return false;
      const entry = replica.keys.read(bytesOf(key), replica.revision);
      if (entry === null || !isWaiter(bytesOf(nameOf(key)), entry)) return true;
      queue.count++;
      queue.keys.obtain(entry.createRevision, () => bytesOf(key));
      return true;
    };
    if (found.length > 0) yield* visitLeasedKeys(() => addWaiter);
    const queues: FoundQueue<Participant>[] = [];
    for (const [name, { count, keys }] of found.slice(0, limit)) {
      const participants = keys.sorted().flatMap(([, key]) => {
        const entry = replica.keys.read(key, replica.revision);
        return entry === null ? [] : [convert(entry)];
      });
      if (participants.length > 0) queues.push({ name: bytesOf(name), participants, count });
      yield;
    }
    return { queues, next: found.length > limit ? bytesOf(found[limit]![0]) : null };
  }
  return await calls.host.runSliced(scan());
}

/**
 * Returns a predicate for the keys that the caller may read, or null if the caller may read every
 * key.
 * @throws Problem
 */
async function readPermission(calls: Calls): Promise<((key: string) => boolean) | null> {
  await linearize(calls);
  const readable = await permittedParts(calls, ALL_KEYS);
  // Make a Range call, because only a Range call rejects a JWT that predates a password change. The
  // call is also visible to the audit log.
  await openView(calls, readable, { stale: true });
  if (readable[0] === ALL_KEYS) return null;
  return (key) => readable.some((interval) => contains(interval, bytesOf(key)));
}

/** A map that retains only the `capacity` smallest keys, so that a scan needs bounded memory. */
class Smallest<Key extends string | number | bigint, Value> {
  readonly #capacity: number;
  #entries = new Map<Key, Value>();
  /** Keys greater than this bound can no longer be among the smallest keys. */
  #bound: Key | null = null;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Returns the value for `key`, creating it if necessary. */
  obtain(key: Key, create: () => Value): Value {
    const value = this.#entries.get(key) ?? create();
    if (this.#bound !== null && key > this.#bound) return value;
    this.#entries.set(key, value);
    if (this.#entries.size >= 2 * this.#capacity) {
      const retained = this.sorted();
      this.#entries = new Map(retained);
      this.#bound = retained.at(-1)![0];
    }
    return value;
  }

  sorted(): [Key, Value][] {
    return [...this.#entries].sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, this.#capacity);
  }
}
