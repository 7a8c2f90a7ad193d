/** The query parameters of a request. */

import { parseBool, parseDuration, ValueError } from "@kvorum/base";
import { httpError, unsupported } from "../errors.ts";

/** Parameters that clients may add to any request. `near` only affects the order of results. */
const COMMON = ["dc", "token", "index", "wait", "stale", "cached", "consistent", "near", "pretty"];
/**
 * Parameters of unsupported features, each mapped to the value that disables the feature. An empty
 * value also disables it.
 */
const NEUTRAL_VALUES = new Map([
  ["ns", "default"],
  ["partition", "default"],
  ["peer", ""],
  ["filter", ""],
  ["flags", "0"],
  ["segment", "_all"],
]);

export class Query extends URLSearchParams {
  /**
   * Rejects unknown parameters, so that no parameter is silently ignored.
   * @throws Problem if a parameter is not listed in `COMMON` or `names`.
   */
  rejectOthers(names: readonly string[]): void {
    for (const [name, value] of this) {
      if (COMMON.includes(name) || names.includes(name)) continue;
      const isNeutral =
        NEUTRAL_VALUES.has(name) && (value === "" || value === NEUTRAL_VALUES.get(name));
      if (!isNeutral) throw unsupported(`The parameter ${JSON.stringify(name.slice(0, 64))}`);
    }
    if (this.has("consistent") && this.isStale) {
      throw httpError(
        400,
        "Cannot specify ?stale or ?cached with ?consistent, conflicting semantics.",
      );
    }
  }

  /** Whether the local copy may be read without contacting the leader. */
  get isStale(): boolean {
    return this.has("stale") || this.has("cached");
  }

  /** A parameter without a value is true. */
  boolean(name: string): boolean {
    return (
      this.get(name) === "" || (this.#parse(name, parseBool, `Invalid value for ?${name}`) ?? false)
    );
  }

  /** Returns null if the parameter is absent or empty. */
  index(name: "index" | "cas"): number | null {
    const text = this.get(name) ?? "";
    if (text === "" && !(name === "cas" && this.has(name))) return null;
    if (!/^\d{1,20}$/.test(text)) throw httpError(400, `Invalid ${name}`);
    return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
  }

  /** The `flags` of a key. */
  get flags(): bigint {
    const text = this.get("flags") ?? "0";
    if (!/^\d{1,20}$/.test(text) || BigInt(text) >= 2n ** 64n)
      throw httpError(400, "Invalid flags");
    return BigInt(text);
  }

  get waitMs(): number {
    return Number(this.#parse("wait", parseDuration, "Invalid wait time") ?? 0n) / 1e6;
  }

  #parse<Value>(name: string, parse: (text: string) => Value, message: string): Value | null {
    const text = this.get(name) ?? "";
    try {
      return text === "" ? null : parse(text);
    } catch (error) {
      throw error instanceof ValueError ? httpError(400, message) : error;
    }
  }
}
