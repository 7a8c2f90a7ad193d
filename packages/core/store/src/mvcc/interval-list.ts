/**
 * A sorted list of disjoint half-open intervals of latin1 keys, used to find keys that a
 * transaction both puts and deletes. A union is a single merge, which keeps the check fast for
 * transactions with tens of thousands of nested operations.
 */

export interface Interval {
  readonly start: string;
  /** Exclusive. */
  readonly end: string;
}

export class IntervalList {
  readonly intervals: readonly Interval[];

  /** `sorted` must be sorted and disjoint; use `of` otherwise. */
  private constructor(sorted: readonly Interval[]) {
    this.intervals = sorted;
  }

  /** Builds a list from intervals that may be unsorted or overlap. Empty intervals are dropped. */
  static of(intervals: readonly Interval[]): IntervalList {
    const sorted = intervals
      .filter((interval) => interval.start < interval.end)
      .sort((a, b) => (a.start < b.start ? -1 : a.start > b.start ? 1 : 0));
    return new IntervalList(joined(sorted));
  }

  contains(key: string): boolean {
    const intervals = this.intervals;
    let low = 0;
    for (let high = intervals.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (intervals[middle]!.start <= key) low = middle + 1;
      else high = middle;
    }
    return low > 0 && key < intervals[low - 1]!.end;
  }

  union(other: IntervalList): IntervalList {
    if (other.intervals.length === 0) return this;
    if (this.intervals.length === 0) return other;
    const a = this.intervals;
    const b = other.intervals;
    const merged: Interval[] = [];
    for (let i = 0, k = 0; i < a.length || k < b.length;) {
      const takesLeft = k === b.length || (i < a.length && a[i]!.start <= b[k]!.start);
      merged.push(takesLeft ? a[i++]! : b[k++]!);
    }
    return new IntervalList(joined(merged));
  }
}

function joined(sorted: readonly Interval[]): Interval[] {
  const result: Interval[] = [];
  for (const interval of sorted) {
    const last = result[result.length - 1];
    if (last === undefined || interval.start > last.end) result.push(interval);
    else if (interval.end > last.end) {
      result[result.length - 1] = { start: last.start, end: interval.end };
    }
  }
  return result;
}
