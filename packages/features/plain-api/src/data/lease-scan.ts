/**
 * Finds leases and lock queues by a time-sliced scan of the lease table. The table has no history, so
 * a lease or a waiter that appears or disappears during the scan may be missing.
 */

import { bytesToLatin1 } from "@kvorum/base";
import {
  ALL_KEYS,
  type Calls,
  contains,
  leaseText,
  linearize,
  openView,
  permittedParts,
} from "@kvorum/feature-kit";
import { isWaiter, waiterNames } from "@kvorum/locks";
import type { KeyValue } from "@kvorum/proto/mvccpb";
import { MAX_SAMPLE_ITEMS } from "../limits.ts";
import { type LeaseTimes, MAX_TIMED_LEASES, readLeaseTimes } from "./lease-times.ts";

/** Keys that a scan visits between yield points. */
const STEP_KEYS = 256;

const bytesOf = (key: string): Buffer => Buffer.from(key, "latin1");

/** Selects one page of a list. */
interface Selection {
  /** Text that an item must contain, ignoring case. */
  readonly search: string;
  readonly offset: number;
  readonly limit: number;
}

export interface LeaseSelection extends Selection {
  /** Leases before this unsigned ID are counted, but not listed. */
  readonly from: bigint;
  readonly sort: "lease" | "ttl" | "keyCount";
  readonly isDescending: boolean;
}

interface FoundLease extends LeaseTimes {
  readonly id: bigint;
  readonly keyCount: number;
  /** At most MAX_SAMPLE_ITEMS of the keys. Those that match the search come first. */
  readonly keys: readonly Buffer[];
}

export interface LeasePage {
  readonly leases: readonly FoundLease[];
  /** The number of leases in all pages. */
  readonly count: number;
  readonly next: bigint | null;
}

/** Returns a predicate for latin1 strings that hold UTF-8, or null if everything matches. */
function matcherOf(search: string): ((bytes: string) => boolean) | null {
  if (search === "") return null;
  const needle = search.toLowerCase();
  return (bytes) => bytesOf(bytes).toString().toLowerCase().includes(needle);
}

/** Returns a page of the leases whose keys the caller may read. Ties are sorted by unsigned ID. */
export async function findLeases(calls: Calls, selection: LeaseSelection): Promise<LeasePage> {
  const { from, sort, isDescending, offset, limit } = selection;
  const mayRead = await readPermission(calls);
  const matches = matcherOf(selection.search);
  const { leases } = calls.host.replica;
  /** For each lease that matches by a key, the first such key. */
  const matchingKeys = new Map<bigint, string>();
  function* isSelected(id: bigint): Generator<void, boolean> {
    let isMatch = matches?.(leaseText(id)!) ?? true;
    let visited = 0;
    for (const key of leases.attachedKeys(id)) {
      if (isMatch && mayRead === null) break;
      if (mayRead?.(key) === false) return false;
      if (!isMatch && matches!(key)) {
        isMatch = true;
        matchingKeys.set(id, key);
      }
      if (++visited % STEP_KEYS === 0) yield;
    }
    return isMatch;
  }
  const first = new Smallest<bigint, bigint>(offset + limit + 1);
  const rank = (id: bigint, value: number): void => {
    const position = (BigInt(value) << 64n) | BigInt.asUintN(64, id);
    first.obtain(isDescending ? -position : position, () => id);
  };
  const untimed: bigint[] = [];
  function* scan() {
    let [visited, count] = [0, 0];
    for (const id of yield* leases.listInSteps()) {
      calls.throwIfCanceled();
      if (++visited % STEP_KEYS === 0 || mayRead !== null || matches !== null) yield;
      if (!(yield* isSelected(id))) continue;
      count++;
      if (BigInt.asUintN(64, id) < BigInt.asUintN(64, from)) continue;
      if (sort === "ttl") untimed.push(id);
      else rank(id, sort === "lease" ? 0 : leases.keysCount(id));
    }
    return count;
  }
  function* rankByTtl(ids: readonly bigint[], times: readonly LeaseTimes[]) {
    for (const [index, { ttl }] of times.entries()) {
      if (ttl >= 0) rank(ids[index]!, ttl);
      if (index % STEP_KEYS === 0) yield;
    }
  }
  function describe(id: bigint, times: LeaseTimes): FoundLease {
    const match = matchingKeys.get(id);
    const keys: string[] = [];
    for (const key of leases.attachedKeys(id)) {
      // A key may have been attached since the lease was checked.
      if (mayRead?.(key) === false || keys.push(key) === MAX_SAMPLE_ITEMS) break;
    }
    const sample = [...new Set([...(match === undefined ? [] : [match]), ...keys.sort()])];
    const keyCount = leases.keysCount(id);
    return { id, ...times, keyCount, keys: sample.slice(0, MAX_SAMPLE_ITEMS).map(bytesOf) };
  }
  const count = await calls.host.runSliced(scan());
  for (let start = 0; start < untimed.length; start += MAX_TIMED_LEASES) {
    calls.throwIfCanceled();
    const ids = untimed.slice(start, start + MAX_TIMED_LEASES);
    await calls.host.runSliced(rankByTtl(ids, await readLeaseTimes(calls, ids)));
  }
  const ids = first
    .sorted()
    .slice(offset)
    .map(([, id]) => id);
  const times = await readLeaseTimes(calls, ids.slice(0, limit));
  const page = times.flatMap((one, index) => (one.ttl < 0 ? [] : [describe(ids[index]!, one)]));
  return { leases: page, count, next: ids[limit] ?? null };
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
 * The search covers the keys, leases and values of the waiters.
 */
export async function findQueues<Participant>(
  calls: Calls,
  { from, search, offset, limit }: Selection & { readonly from: Buffer },
  convert: (entry: KeyValue) => Participant,
) {
  const mayRead = await readPermission(calls);
  const { replica } = calls.host;
  const start = from.toString("latin1");
  const newQueue = () => ({ count: 0, keys: new Smallest<number, Buffer>(1 + MAX_SAMPLE_ITEMS) });
  const first = new Smallest<string, ReturnType<typeof newQueue>>(offset + limit + 1);
  const matches = matcherOf(search);
  function isMatch(id: bigint, key: string): boolean {
    if (matches === null || matches(key) || matches(leaseText(id)!)) return true;
    const value = replica.keys.read(bytesOf(key), replica.revision)?.value;
    return value !== undefined && matches(bytesToLatin1(value));
  }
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
        if (isCandidate && nameOf(key) >= start && mayRead?.(key) !== false && isMatch(id, key))
          first.obtain(nameOf(key), newQueue);
        return isCandidate;
      };
    });
    const found = first.sorted().slice(offset);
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
