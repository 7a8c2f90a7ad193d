/**
 * Attributes unacknowledged revisions to requests. A request with an unknown outcome takes effect
 * at most once. Its revision must be higher than every revision observed before the request was
 * sent (P13). Several requests may explain a revision, so attribution is a bipartite matching. If a
 * later revision needs a request that is matched to an earlier revision, the earlier revision is
 * reassigned.
 */

import { bytesToLatin1 } from "@kvorum/base";
import type { Operation } from "./history.ts";
import { isInRange, type LoggedEvent, PUT } from "./reference-model.ts";
import { visitReach } from "./request-reach.ts";

/** Maximum number of explanations kept per revision. */
const MAX_ALTERNATIVES = 8;
/** Maximum number of further requests to try after the first explanation is found. */
const MAX_FURTHER_TRIALS = 50;
/** Maximum number of requests to try if a lease expiry already explains the revision. */
const MAX_OPTIONAL_TRIALS = 300;

interface RangeDeletes {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly ids: number[];
}

/** Indexes requests by what they may write. Requests must be added in call order. */
export class EffectIndex {
  readonly #puts = new Map<string, number[]>();
  readonly #deletes = new Map<string, number[]>();
  /** Keyed by the serialized range, because the same few ranges recur often. */
  readonly #rangeDeletes = new Map<string, RangeDeletes>();
  readonly #revokes = new Map<bigint, number[]>();
  /** IDs of all indexed requests. */
  readonly ids: number[] = [];

  add(operation: Operation): void {
    const { id } = operation;
    this.ids.push(id);
    visitReach(operation, {
      put: (name, request) => {
        const key = request.ignoreValue ? name : putKey(name, request.value);
        append(this.#puts, key, id);
      },
      delete: (key, rangeEnd) => {
        if (rangeEnd.length === 0) append(this.#deletes, bytesToLatin1(key), id);
        else this.#addRangeDelete(id, key, rangeEnd);
      },
      read: () => {},
      revoke: (lease) => append(this.#revokes, lease, id),
    });
  }

  /**
   * Yields the IDs below `end` of requests that may have produced `events`. The most recent
   * requests come first, because most requests take effect soon after they are sent. `lease` is the
   * lease that the key of the first event was attached to.
   */
  *candidates(events: readonly LoggedEvent[], lease: bigint, end: number): Generator<number> {
    const put = events.find((event) => event.type === PUT);
    if (put !== undefined) {
      yield* below(this.#puts.get(putKey(put.name, put.kv.value)), end);
      yield* below(this.#puts.get(put.name), end);
      return;
    }
    const { name } = events[0]!;
    yield* below(this.#deletes.get(name), end);
    for (const { key, rangeEnd, ids } of this.#rangeDeletes.values()) {
      if (isInRange(name, key, rangeEnd)) yield* below(ids, end);
    }
    if (lease !== 0n) yield* below(this.#revokes.get(lease), end);
  }

  #addRangeDelete(id: number, key: Uint8Array, rangeEnd: Uint8Array): void {
    const text = JSON.stringify([bytesToLatin1(key), bytesToLatin1(rangeEnd)]);
    const deletes = this.#rangeDeletes.get(text);
    if (deletes === undefined) this.#rangeDeletes.set(text, { key, rangeEnd, ids: [id] });
    else deletes.ids.push(id);
  }
}

/** Yields the elements of the ascending array `ids` that are below `end`, in descending order. */
function* below(ids: readonly number[] | undefined, end: number): Generator<number> {
  if (ids === undefined) return;
  let low = 0;
  let high = ids.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ids[middle]! < end) low = middle + 1;
    else high = middle;
  }
  for (let i = low - 1; i >= 0; i--) yield ids[i]!;
}

/** The possible explanations of a matched revision. */
interface Explained {
  readonly alternatives: readonly number[];
  /** Whether a lease expiry also explains the revision. */
  readonly isLeaseEnd: boolean;
}

export class EffectMatching {
  /** The request ID matched to each revision, or -1 for a lease expiry. */
  readonly authors = new Map<number, number>();
  readonly #revisions = new Map<number, Explained>();
  readonly #revisionOf = new Map<number, number>();

  /** Whether a request is matched to a revision. */
  isUsed(id: number): boolean {
    return this.#revisionOf.has(id);
  }

  revisionOf(id: number): number {
    return this.#revisionOf.get(id)!;
  }

  /**
   * Matches `revision` to one of `alternatives` or to a lease expiry.
   * @returns false if every alternative is needed for another revision.
   */
  explain(revision: number, alternatives: readonly number[], isLeaseEnd: boolean): boolean {
    this.#revisions.set(revision, { alternatives, isLeaseEnd });
    if (this.#assign(revision, new Set())) return true;
    this.#revisions.delete(revision);
    return false;
  }

  /**
   * Matches `revision` to a request that is not in `visited`, reassigning other revisions if
   * necessary.
   */
  #assign(revision: number, visited: Set<number>): boolean {
    const { alternatives, isLeaseEnd } = this.#revisions.get(revision)!;
    for (const id of alternatives) {
      if (!this.#revisionOf.has(id) && !visited.has(id)) return this.#take(revision, id);
    }
    if (isLeaseEnd) {
      this.authors.set(revision, -1);
      return true;
    }
    for (const id of alternatives) {
      if (visited.has(id)) continue;
      visited.add(id);
      const other = this.#revisionOf.get(id)!;
      this.#revisionOf.delete(id);
      if (this.#assign(other, visited)) return this.#take(revision, id);
      this.#take(other, id);
    }
    return false;
  }

  #take(revision: number, id: number): boolean {
    this.authors.set(revision, id);
    this.#revisionOf.set(id, revision);
    return true;
  }
}

/**
 * Returns the first few candidates that satisfy `fits`.
 * @param isOptional - whether the revision already has another explanation.
 */
export function firstAlternatives(
  candidates: Iterable<number>,
  fits: (id: number) => boolean,
  isOptional: boolean,
): number[] {
  const alternatives: number[] = [];
  let trialsLeft = isOptional ? MAX_OPTIONAL_TRIALS : Number.POSITIVE_INFINITY;
  for (const id of candidates) {
    if (trialsLeft-- <= 0) break;
    if (alternatives.includes(id) || !fits(id)) continue;
    alternatives.push(id);
    if (alternatives.length === MAX_ALTERNATIVES) break;
    trialsLeft = Math.min(trialsLeft, MAX_FURTHER_TRIALS);
  }
  return alternatives;
}

function putKey(name: string, value: Uint8Array): string {
  return `${name}\n${bytesToLatin1(value)}`;
}

function append<Key>(map: Map<Key, number[]>, key: Key, id: number): void {
  const list = map.get(key);
  if (list === undefined) map.set(key, [id]);
  else list.push(id);
}
