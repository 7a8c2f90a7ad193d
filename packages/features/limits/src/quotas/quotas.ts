/** Decides whether a write fits the quotas of its keys, and reserves space while it is in flight. */

import { assertFeature, bytesToUtf8, latin1ToBytes } from "@kvorum/base";
import { type ByteText, NO_VALUE } from "@kvorum/store";
import { RESERVATION_MS } from "../bounds.ts";
import type { Excess, PrefixLimit } from "../policy/policy.ts";
import { type Amount, type PrefixCounter, PrefixCounters } from "./prefix-counters.ts";

/** A put, or the two branches of a transaction. */
export type Write =
  | { readonly key: ByteText; readonly valueBytes: number }
  | { readonly branches: readonly (readonly Write[])[] };

export interface QuotaExcess extends Excess {
  /** A key that the write puts under the prefix. */
  readonly key: ByteText;
}

interface Growth extends Amount {
  /** The largest value that grows. */
  valueBytes: number;
  key: ByteText;
}

/** The space that a write adds to each prefix. */
export type Reservation = Map<PrefixCounter, Growth>;

export class Quotas {
  readonly counters: PrefixCounters = new PrefixCounters();
  /** Maps each reservation to its expiry time. */
  readonly #reservations = new Map<Reservation, number>();

  /**
   * Returns the most that `writes` can add. Deletes and shrinking values in the same request are
   * not credited.
   * @param sizeOf - returns the size of a key's current value, or NO_VALUE.
   */
  growthOf(writes: readonly Write[], sizeOf: (key: ByteText) => number): Reservation {
    const total: Reservation = new Map();
    for (const write of writes) {
      if ("branches" in write) {
        const costlier: Reservation = new Map();
        for (const branch of write.branches) {
          for (const entry of this.growthOf(branch, sizeOf)) merge(costlier, entry, Math.max);
        }
        for (const entry of costlier) merge(total, entry, add);
        continue;
      }
      const { key, valueBytes } = write;
      const counters = this.counters.matching(key);
      const currentBytes = counters.length === 0 ? valueBytes : sizeOf(key);
      if (valueBytes <= currentBytes) continue;
      const isNew = currentBytes === NO_VALUE;
      const bytes = isNew ? key.length + valueBytes : valueBytes - currentBytes;
      for (const counter of counters) {
        merge(total, [counter, { keys: Number(isNew), bytes, valueBytes, key }], add);
      }
    }
    return total;
  }

  /**
   * Returns the first quota that the growth exceeds. A prefix that is being counted has no total.
   * @param failure - why the counters cannot be trusted. Any growth of a limited total then exceeds it.
   */
  excessOf(reservation: Reservation, failure: string | null = null): QuotaExcess | null {
    for (const [counter, { keys, bytes, valueBytes, key }] of reservation) {
      const { rule, reserved } = counter;
      const exceeded = (limit: PrefixLimit, detail = `is ${rule[limit]}`): QuotaExcess => {
        const prefix = JSON.stringify(bytesToUtf8(latin1ToBytes(counter.prefix)));
        return { limit, key, text: `${limit} for prefix ${prefix} ${detail}` };
      };
      if (valueBytes > rule["max-value-bytes"]) return exceeded("max-value-bytes");
      if (failure !== null) {
        const limit = keys > 0 && rule["max-keys"] < Infinity ? "max-keys" : "max-bytes";
        if (rule[limit] < Infinity) return exceeded(limit, `cannot be checked, because ${failure}`);
      }
      if (counter.scanFrom !== null) continue;
      if (keys > 0 && counter.keys + reserved.keys + keys > rule["max-keys"]) {
        return exceeded("max-keys");
      }
      if (counter.bytes + reserved.bytes + bytes > rule["max-bytes"]) return exceeded("max-bytes");
    }
    return null;
  }

  reserve(reservation: Reservation, nowMs: number): void {
    this.#reservations.set(reservation, nowMs + RESERVATION_MS);
    for (const [counter, growth] of reservation) adjust(counter.reserved, growth, 1);
  }

  /** @param isV2Write - the write has changed the v2 store, which is counted only periodically. */
  release(reservation: Reservation, isV2Write = false): void {
    if (!this.#reservations.delete(reservation)) return;
    for (const [counter, growth] of reservation) {
      adjust(counter.reserved, growth, -1);
      const { keys, bytes } = counter.reserved;
      assertFeature(
        this.#reservations.size === 0 ? keys === 0 && bytes === 0 : keys >= 0 && bytes >= 0,
        "the reserved space of a prefix does not match the writes in flight",
      );
      if (isV2Write) adjust(counter.v2, growth, 1);
    }
  }

  releaseExpired(nowMs: number): void {
    for (const [reservation, expiryMs] of this.#reservations) {
      if (expiryMs > nowMs) return;
      this.release(reservation);
    }
  }
}

const add = (a: number, b: number): number => a + b;

function merge(
  into: Reservation,
  [counter, growth]: readonly [PrefixCounter, Growth],
  combine: (a: number, b: number) => number,
): void {
  const known = into.get(counter);
  into.set(
    counter,
    known === undefined
      ? growth
      : {
          keys: combine(known.keys, growth.keys),
          bytes: combine(known.bytes, growth.bytes),
          valueBytes: Math.max(known.valueBytes, growth.valueBytes),
          key: known.key,
        },
  );
}

function adjust(amount: Amount, { keys, bytes }: Amount, sign: 1 | -1): void {
  amount.keys += sign * keys;
  amount.bytes += sign * bytes;
}
