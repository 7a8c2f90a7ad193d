/**
 * Counters, gauges and histograms, with or without labels. An update just adds to a field; all
 * formatting happens at scrape time. docs/spec/metrics.md 1.
 *
 * Callers should keep the instrument (or labelled child) and update it directly. Look up a child by
 * its labels during setup, not on hot paths.
 */

import { assert } from "@kvorum/base";

export class Counter {
  /** Never decreases. */
  value = 0;

  increment(): void {
    this.value++;
  }

  add(amount: number): void {
    this.value += amount;
  }
}

export class Gauge {
  #value = 0;
  #source: (() => number) | null = null;

  get value(): number {
    return this.#source === null ? this.#value : this.#source();
  }

  set(value: number): void {
    this.#value = value;
  }

  add(amount: number): void {
    this.#value += amount;
  }

  /** Makes the gauge read its value from `source` at scrape time. `source` must not throw. */
  readFrom(source: () => number): void {
    this.#source = source;
  }
}

export class Histogram {
  /** Inclusive upper bounds in ascending order. The last bucket is unbounded. */
  readonly bounds: Float64Array;
  /** Non-cumulative count for each bucket. Has one more element than `bounds`. */
  readonly counts: Float64Array;
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = Float64Array.from(bounds);
    this.counts = new Float64Array(bounds.length + 1);
  }

  /** @param value - in the unit of the metric's name, almost always seconds. */
  observe(value: number): void {
    const bounds = this.bounds;
    let bucket = 0;
    while (bucket < bounds.length && value > bounds[bucket]!) bucket++;
    this.counts[bucket]!++;
    this.sum += value;
  }

  /** Records `count` observations of `value`. */
  observeMany(value: number, count: number): void {
    const bounds = this.bounds;
    let bucket = 0;
    while (bucket < bounds.length && value > bounds[bucket]!) bucket++;
    this.counts[bucket]! += count;
    this.sum += value * count;
  }
}

/**
 * Maximum number of series per metric family. Series beyond the limit are counted but not exposed.
 * Label values should come from fixed sets, not from external input.
 */
const MAX_SERIES = 2000;

export class Labelled<T> {
  readonly labelNames: readonly string[];
  readonly #create: () => T;
  readonly #children = new Map<string, LabelledChild<T>>();
  #sorted: LabelledChild<T>[] | null = null;
  #overflow: T | null = null;

  constructor(labelNames: readonly string[], create: () => T) {
    this.labelNames = labelNames;
    this.#create = create;
  }

  /**
   * Returns the instrument for these label values, in `labelNames` order. Creates it on first use.
   */
  child(...values: readonly string[]): T {
    assert(values.length === this.labelNames.length, "wrong number of label values");
    const key = values.join("\0");
    const found = this.#children.get(key);
    if (found !== undefined) return found.instrument;
    if (this.#children.size >= MAX_SERIES) {
      this.#overflow ??= this.#create();
      return this.#overflow;
    }
    const instrument = this.#create();
    this.#children.set(key, { values, instrument });
    this.#sorted = null;
    return instrument;
  }

  /** Returns all series sorted by label values, comparing the labels in name order. */
  children(): readonly LabelledChild<T>[] {
    if (this.#sorted === null) {
      const order = this.labelNames
        .map((name, position) => ({ name, position }))
        .sort((a, b) => (a.name < b.name ? -1 : 1))
        .map(({ position }) => position);
      this.#sorted = [...this.#children.values()].sort((a, b) => {
        for (const position of order) {
          const left = a.values[position]!;
          const right = b.values[position]!;
          if (left !== right) return left < right ? -1 : 1;
        }
        return 0;
      });
    }
    return this.#sorted;
  }
}

export interface LabelledChild<T> {
  /** The label values, in the order of the family's label names. */
  readonly values: readonly string[];
  readonly instrument: T;
}
