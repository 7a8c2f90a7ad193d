/**
 * Evaluates `uniqueItems` in linear time. The validator compares every pair of objects, and has no
 * custom keywords. One pass over the value therefore finds the long arrays that have a duplicate, and
 * the schema lists them in an `enum`.
 */

import type { OutputUnit, SchemaObject } from "@cfworker/json-schema";

/** Up to this length, comparing every pair is cheap. */
const SHORT_LENGTH = 32;
/** No valid schema has this `maxItems`, so its error identifies a duplicate. */
const DUPLICATE_LIMIT = -1;

export const isDuplicateError = ({ keyword, params }: OutputUnit): boolean =>
  keyword === "maxItems" && params?.limit === DUPLICATE_LIMIT;

export class UniqueItems {
  readonly #duplicated: unknown[][] = [];
  #isUsed = false;

  /** Returns a subschema that is equivalent to `uniqueItems: true` inside `during`. */
  subschema(): SchemaObject {
    this.#isUsed = true;
    return {
      allOf: [
        { if: { minItems: SHORT_LENGTH + 1 }, else: { uniqueItems: true } },
        { if: { not: { enum: this.#duplicated } }, else: { maxItems: DUPLICATE_LIMIT } },
      ],
    };
  }

  /** Runs a validation of `data`. */
  during<Result>(data: unknown, validate: () => Result): Result {
    try {
      if (this.#isUsed) this.#identify(data, new Map());
      return validate();
    } finally {
      this.#duplicated.length = 0;
    }
  }

  /** Returns a string that is the same exactly for equal values. A container's string is short. */
  #identify(value: unknown, ids: Map<string, string>): string {
    if (typeof value !== "object" || value === null) return JSON.stringify(value);
    const parts = Array.isArray(value)
      ? value.map((item) => this.#identify(item, ids))
      : Object.entries(value)
          .map(([name, item]) => `${JSON.stringify(name)}:${this.#identify(item, ids)}`)
          .sort();
    return ids.getOrInsertComputed(`${Array.isArray(value)}${parts.join()}`, () => {
      if (Array.isArray(value) && value.length > SHORT_LENGTH && new Set(parts).size < value.length)
        this.#duplicated.push(value);
      return `#${ids.size}`;
    });
  }
}
