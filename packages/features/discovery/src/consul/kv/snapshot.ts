import { type Calls, checkReadable, type Interval, intersect, keyAfter } from "@kvorum/feature-kit";
import { type mvccpb, etcdserverpb as pb } from "@kvorum/proto";

/**
 * Reads the local store at the revision that it had at construction, without a permission check.
 * Its methods throw a Problem if that revision has been compacted since.
 */
export class Snapshot {
  readonly revision: number;
  readonly #calls: Calls;
  /** A plan looks up the key of an operation several times. */
  #last: { readonly key: Uint8Array; readonly stored: mvccpb.KeyValue | null } | null = null;

  constructor(calls: Calls, revision = calls.host.replica.revision) {
    this.#calls = calls;
    this.revision = revision;
  }

  read(key: Uint8Array): mvccpb.KeyValue | null {
    checkReadable(this.#calls, this.revision);
    if (this.#last?.key !== key)
      this.#last = { key, stored: this.#calls.host.replica.keys.read(key, this.revision) };
    return this.#last.stored;
  }

  /** Yields each key in order, and null after a bounded search that has found none yet. */
  *keys(interval: Interval): Generator<Uint8Array | null, void, void> {
    for (let rest: Interval | null = interval; rest !== null;) {
      checkReadable(this.#calls, this.revision);
      const found = this.#calls.host.replica.keys.seek(rest, this.revision);
      if (found === null) return;
      const { exists, key } = found;
      yield exists ? key : null;
      rest = intersect(interval, { start: exists ? keyAfter(key) : key, end: null });
    }
  }

  /** Runs with `runSliced`. Returns null if the interval has no key. */
  *firstKey(interval: Interval): Generator<void, Uint8Array | null, void> {
    for (const key of this.keys(interval)) {
      if (key !== null) return key;
      yield;
    }
    return null;
  }
}

/** A condition that `key` is still as it was read. A missing key has revision 0. */
export function isUnchanged(key: Uint8Array, stored: mvccpb.KeyValue | null) {
  return {
    key,
    target: pb.CompareTarget.MOD,
    result: pb.CompareResult.EQUAL,
    modRevision: BigInt(stored?.modRevision ?? 0),
  };
}
