/** The query parameters of a request. */

import { parseBool, parseDuration, ValueError } from "@kvorum/base";
import { httpError } from "../errors.ts";

export class Query extends URLSearchParams {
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

  get maxStaleMs(): number {
    return Number(this.#parse("max_stale", parseDuration, "Invalid max_stale value") ?? 0n) / 1e6;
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
