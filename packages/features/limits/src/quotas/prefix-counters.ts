/**
 * Counts the live keys under each prefix that has a quota, and the bytes of those keys and their
 * values. A counter is built by a scan in key order. Changes before the scan's position are added as
 * they are applied, and the scan itself sees the later ones, so the result is exact.
 */

import { assertFeature, bytesToLatin1, keyAfterPrefix, latin1ToBytes } from "@kvorum/base";
import { type ByteText, type KeyBrowser, NO_VALUE, type SizeObserver } from "@kvorum/store";
import type { PrefixRule } from "../policy/policy.ts";

export interface Amount {
  keys: number;
  bytes: number;
}

export class PrefixCounter {
  readonly prefix: ByteText;
  rule: PrefixRule;
  v3: Amount = { keys: 0, bytes: 0 };
  /** Keys and directories of the v2 store, as of its last count. */
  v2: Amount = { keys: 0, bytes: 0 };
  /** The growth of writes that are in flight. */
  readonly reserved: Amount = { keys: 0, bytes: 0 };
  /** The key at which the scan continues, or null if `v3` is complete. */
  scanFrom: ByteText | null;

  constructor(prefix: ByteText, rule: PrefixRule) {
    this.prefix = prefix;
    this.rule = rule;
    this.scanFrom = prefix;
  }

  addV3(keys: number, bytes: number): void {
    const { v3 } = this;
    v3.keys += keys;
    v3.bytes += bytes;
    assertFeature(v3.keys >= 0, "a prefix has a negative number of keys");
    assertFeature(
      v3.keys === 0 ? v3.bytes === 0 : v3.bytes >= v3.keys * this.prefix.length,
      "the size of a prefix does not match its number of keys",
    );
  }

  get keys(): number {
    return this.v3.keys + this.v2.keys;
  }

  get bytes(): number {
    return this.v3.bytes + this.v2.bytes;
  }
}

export class PrefixCounters implements SizeObserver {
  #counters = new Map<ByteText, PrefixCounter>();
  /** The distinct lengths of the prefixes, ascending. A lookup tries each. */
  #lengths: readonly number[] = [];

  get isEmpty(): boolean {
    return this.#counters.size === 0;
  }

  all(): PrefixCounter[] {
    return [...this.#counters.values()];
  }

  /** Keeps the counts of the prefixes that already had a rule. */
  setRules(rules: ReadonlyMap<ByteText, PrefixRule>): void {
    const previous = this.#counters;
    this.#counters = new Map();
    for (const [prefix, rule] of rules) {
      const counter = previous.get(prefix) ?? new PrefixCounter(prefix, rule);
      counter.rule = rule;
      this.#counters.set(prefix, counter);
    }
    this.#lengths = [...new Set([...rules.keys()].map(({ length }) => length))].sort(
      (a, b) => a - b,
    );
  }

  /** Returns the counters of all prefixes of `key`. */
  matching(key: ByteText): PrefixCounter[] {
    const found: PrefixCounter[] = [];
    for (const length of this.#lengths) {
      if (length > key.length) break;
      const counter = this.#counters.get(key.slice(0, length));
      if (counter !== undefined) found.push(counter);
    }
    return found;
  }

  covers(key: ByteText): boolean {
    return this.#lengths.some((length) => this.#counters.has(key.slice(0, length)));
  }

  resized(key: ByteText, beforeBytes: number, afterBytes: number): void {
    const keys = Number(afterBytes !== NO_VALUE) - Number(beforeBytes !== NO_VALUE);
    const bytes = keys * key.length + Math.max(0, afterBytes) - Math.max(0, beforeBytes);
    for (const counter of this.matching(key)) {
      if (counter.scanFrom === null || key < counter.scanFrom) counter.addV3(keys, bytes);
    }
  }

  replaced(): void {
    for (const counter of this.#counters.values()) {
      counter.v3 = { keys: 0, bytes: 0 };
      counter.scanFrom = counter.prefix;
    }
  }

  /**
   * Completes the counters that are new or whose store was replaced. Each step reads `store.keys`
   * again, because a snapshot may replace the store between steps.
   */
  *scan(store: { readonly keys: Pick<KeyBrowser, "countLive"> }): Generator<void, void> {
    for (const counter of this.#counters.values()) {
      while (counter.scanFrom !== null) {
        const end = keyAfterPrefix(latin1ToBytes(counter.prefix));
        const { keys, bytes, next } = store.keys.countLive({
          start: latin1ToBytes(counter.scanFrom),
          end,
        });
        counter.addV3(keys, bytes);
        counter.scanFrom = next === null ? null : bytesToLatin1(next);
        yield;
      }
    }
  }
}
