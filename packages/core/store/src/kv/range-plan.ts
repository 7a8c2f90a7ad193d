/**
 * Turns a Range request into a plan that follows etcd's rules (docs/spec/api.md 3.2). Every code
 * path that executes a range uses this plan. The steps are fetch, filter, sort, truncate and strip.
 */

import { etcdserverpb, RequestError } from "@kvorum/proto";
import type { KeyRange } from "../mvcc/key-index.ts";
import { requestedRange } from "../mvcc/key-range.ts";

type RangeRequest = etcdserverpb.RangeRequest;
const { SortOrder, SortTarget } = etcdserverpb;

/** Inclusive bounds; 0 means unbounded. */
export type RevisionFilter = Pick<
  RangeRequest,
  "minModRevision" | "maxModRevision" | "minCreateRevision" | "maxCreateRevision"
>;

export interface RangeSort {
  /** An etcdserverpb.SortTarget. */
  readonly target: number;
  readonly isDescending: boolean;
}

export interface RangePlan {
  readonly range: KeyRange;
  readonly isCountOnly: boolean;
  readonly filter: RevisionFilter | null;
  /** The sort to apply, or null for ascending key order, which the scan already produces. */
  readonly sort: RangeSort | null;
  /** The scan stops after this many keys have passed the filter. May be Infinity. */
  readonly fetchLimit: number;
  /**
   * Maximum number of keys in the response. The limit is applied after sorting. May be Infinity.
   */
  readonly limit: number;
  readonly isKeysOnly: boolean;
}

/**
 * Runs the checks that do not depend on the store's state.
 * @throws RequestError EmptyKey, InvalidSortOption.
 */
export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw new RequestError("EmptyKey");
  if (
    request.sortOrder < 0 ||
    request.sortOrder > SortOrder.DESCEND ||
    request.sortTarget < 0 ||
    request.sortTarget > SortTarget.VALUE
  ) {
    throw new RequestError("InvalidSortOption");
  }
}

/** The additional checks of RangeStream. @throws RequestError RangeStreamOrder, RangeStreamFilter. */
export function checkRangeStream(request: RangeRequest): void {
  if (request.sortOrder !== SortOrder.NONE && isSortedRange(request)) {
    throw new RequestError("RangeStreamOrder");
  }
  if (hasFilter(request)) throw new RequestError("RangeStreamFilter");
}

/**
 * Builds the plan for a request that has passed `checkRange`. The plan keeps references to the
 * request.
 */
export function planRange(request: RangeRequest): RangePlan {
  const { sortOrder, sortTarget } = request;
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const filter = hasFilter(request) ? request : null;
  const sort = isSortedRange(request)
    ? { target: sortTarget, isDescending: sortOrder === SortOrder.DESCEND }
    : null;
  return {
    range: requestedRange(request.key, request.rangeEnd),
    isCountOnly: request.countOnly,
    filter,
    sort,
    fetchLimit: sort === null ? limit + 1 : Number.POSITIVE_INFINITY,
    limit,
    isKeysOnly: request.keysOnly,
  };
}

/**
 * Whether the request asks for an order other than ascending key order. If the request has a sort
 * target but no sort order, the order is ascending.
 */
export function isSortedRange({ sortOrder, sortTarget }: RangeRequest): boolean {
  return sortTarget !== SortTarget.KEY || sortOrder === SortOrder.DESCEND;
}

export function hasFilter(request: RangeRequest): boolean {
  return (
    request.maxModRevision !== 0 ||
    request.minModRevision !== 0 ||
    request.maxCreateRevision !== 0 ||
    request.minCreateRevision !== 0
  );
}
