/**
 * Plans and applies changes to many keys, for `kvorum import`, `kvorum revert` and the console. The
 * callers provide the transport, and their rules for leases, queues and Consul's locks.
 */

/** The commands hold keys and values in arrays, and the console in strings. */
export type Bytes = string | Uint8Array;

export interface Stored<B extends Bytes> {
  readonly key: B;
  readonly value: B;
  readonly modRevision: number;
}

export interface GuardedWrite<B extends Bytes> {
  readonly key: B;
  /** Null deletes the key. */
  readonly value: B | null;
  /** The mod revision that the key must still have, or 0 if the key must not exist. */
  readonly modRevision: number;
}

/** Writes that are applied together or not at all, such as the two halves of a rename. */
export type Step<Write> = readonly Write[];

export interface Store<B extends Bytes, Write extends GuardedWrite<B>> {
  /** Returns the current entry of each key. */
  read(keys: readonly { readonly key: B }[]): Promise<readonly (Stored<B> | undefined)[]>;
  /** Applies the steps in one transaction, and returns its revision, or null if a guard failed. */
  write(steps: readonly Step<Write>[]): Promise<number | null>;
}

/** etcd's default `--max-txn-ops`. */
export const TXN_OPERATIONS = 128;

export const guardOf = (entry: { readonly modRevision: number } | undefined): number =>
  entry?.modRevision ?? 0;

export function hasValue<B extends Bytes>(entry: Stored<B> | undefined, value: B | null): boolean {
  if (entry === undefined || value === null) return entry === undefined && value === null;
  const stored = entry.value;
  if (typeof stored === "string" || stored.length !== value.length) return stored === value;
  for (let at = 0; at < stored.length; at++) if (stored[at] !== value[at]) return false;
  return true;
}

/** Returns what writing `wanted` does to a key. */
export function actionOf(current: object | undefined, wanted: Bytes | null) {
  if (wanted === null) return "delete";
  return current === undefined ? "create" : "update";
}

type Entries<Entry> = AsyncIterator<Entry, undefined> | Iterator<Entry, undefined>;

/** Joins two states that are sorted by key, and yields each key that exists in either. */
export async function* statesBetween<B extends Bytes, Entry extends Stored<B>>(
  pasts: Entries<Entry>,
  currents: Entries<Entry>,
  compare: (a: B, b: B) => number,
): AsyncGenerator<{ key: B; past: Entry | undefined; current: Entry | undefined }> {
  let past = (await pasts.next()).value;
  let current = (await currents.next()).value;
  while (past !== undefined || current !== undefined) {
    const order = past && current ? compare(past.key, current.key) : past ? -1 : 1;
    const [before, after] = [order <= 0 ? past : undefined, order >= 0 ? current : undefined];
    yield { key: (before ?? after)!.key, past: before, current: after };
    if (order <= 0) past = (await pasts.next()).value;
    if (order >= 0) current = (await currents.next()).value;
  }
}

/**
 * Whether a key has been written again since the write that left it as `result`. An undo must not
 * change such a key.
 */
export function isSuperseded<Entry extends Stored<Bytes>>(
  result: Entry | undefined,
  current: Entry | undefined,
): boolean {
  return guardOf(current) !== guardOf(result);
}

/** Groups items into transactions. An item that exceeds `maxBytes` gets its own. */
export function transactionsOf<Item>(
  items: Iterable<Item>,
  maxBytes: number,
  bytesOf: (item: Item) => number,
): Item[][] {
  const groups: Item[][] = [];
  let bytes = 0;
  for (const item of items) {
    bytes += bytesOf(item);
    const last = groups.at(-1);
    if (last !== undefined && last.length < TXN_OPERATIONS && bytes <= maxBytes) last.push(item);
    else {
      groups.push([item]);
      bytes = bytesOf(item);
    }
  }
  return groups;
}

/** Filled in as the writes proceed, so that it is also valid after a failure. */
export class Outcome<B extends Bytes> {
  readonly revisions: number[] = [];
  /** The keys that another client changed after the plan had read them. */
  readonly conflicts: B[] = [];
  /** The number of steps that were applied. */
  written = 0;
  /** The number of steps whose keys already had the wanted values, as after an earlier attempt. */
  alreadyWritten = 0;
  hasCreatedKeys = false;
}

/** Returns the steps whose guards still hold, and adds the others to `outcome`. */
export async function dueSteps<B extends Bytes, Write extends GuardedWrite<B>>(
  store: Pick<Store<B, Write>, "read">,
  steps: readonly Step<Write>[],
  outcome: Outcome<B>,
): Promise<Step<Write>[]> {
  const entries = await store.read(steps.flat());
  let at = 0;
  return steps.filter((step) => {
    const live = entries.slice(at, at + step.length);
    at += step.length;
    const changed = step.filter(({ modRevision }, i) => guardOf(live[i]) !== modRevision);
    if (changed.length === 0) return true;
    if (step.every(({ value }, i) => hasValue(live[i], value))) outcome.alreadyWritten++;
    else outcome.conflicts.push(...changed.map(({ key }) => key));
    return false;
  });
}

/** Writes one transaction. After a conflict it writes the other steps, unless `isAtomic` is set. */
export async function applyTransaction<B extends Bytes, Write extends GuardedWrite<B>>(
  store: Store<B, Write>,
  steps: readonly Step<Write>[],
  isAtomic: boolean,
  outcome: Outcome<B>,
): Promise<void> {
  let due = steps;
  while (due.length > 0) {
    const revision = await store.write(due);
    if (revision !== null) {
      outcome.revisions.push(revision);
      outcome.written += due.length;
      outcome.hasCreatedKeys ||= due.flat().some(({ modRevision }) => modRevision === 0);
      return;
    }
    due = await dueSteps(store, due, outcome);
    if (isAtomic && outcome.conflicts.length > 0) return;
  }
}
