/** The rules of one auth revision. */

import { bytesToText, type Clock } from "@kvorum/base";
import {
  INLINE_MS,
  INLINE_PATTERN_STEPS,
  INLINE_SCHEMA_BYTES,
  INLINE_VALUE_BYTES,
  INLINE_WORK,
  YAML_WEIGHT,
} from "../limits.ts";
import { covers, documentOf, type StoredRule, violationOf, type Write } from "../rule.ts";
import { compileStored, type Validate } from "../validation/compile.ts";
import { libraries } from "../validation/libraries.ts";

/** One value that one rule covers. */
export interface Check {
  readonly rule: StoredRule;
  readonly write: Write;
  readonly key: string;
  readonly document: Uint8Array;
}

export const TOO_SLOW: unique symbol = Symbol("too slow for the member's thread");

export class RuleSet {
  rules: readonly StoredRule[] = [];
  readonly #clock: Clock;
  /** By record. */
  readonly #validators = new Map<string, Validate>();
  #deadlineMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Loads the libraries and compiles the small schemas, one per step. */
  *prepare(): Generator<void, void> {
    for (const record of this.#validators.keys()) {
      if (!this.rules.some((rule) => rule.record === record)) this.#validators.delete(record);
    }
    for (const rule of this.rules) {
      if (rule.record.length > INLINE_SCHEMA_BYTES || this.#validators.has(rule.record)) continue;
      for (const load of Object.values(libraries)) yield void load();
      const validate = compileStored(rule, { beforeSteps: this.#beforeSteps });
      this.#validators.set(rule.record, validate);
    }
  }

  checksOf(writes: readonly Write[]): Check[] {
    const checks: Check[] = [];
    for (const write of writes) {
      const key = bytesToText(write.key);
      for (const rule of this.rules) {
        const document = covers(rule, key) ? documentOf(key, write) : null;
        if (document !== null) checks.push({ rule, write, key, document });
      }
    }
    return checks;
  }

  /** Returns the first violation, or null if there is none. */
  validateInline(checks: readonly Check[]): string | null | typeof TOO_SLOW {
    let [bytes, work] = [0, 0];
    for (const { rule, document } of checks) {
      bytes += document.length * (rule.values === "yaml" ? YAML_WEIGHT : 1);
      work += document.length * rule.record.length;
    }
    if (bytes > INLINE_VALUE_BYTES || work > INLINE_WORK) return TOO_SLOW;
    this.#deadlineMs = this.#clock.monotonicMs() + INLINE_MS;
    try {
      for (const { rule, key, document } of checks) {
        const reason = this.#validators.get(rule.record)?.(document);
        if (reason === undefined) return TOO_SLOW;
        if (reason !== null) return violationOf(rule, key, reason);
      }
      return null;
    } catch (error) {
      if (error === TOO_SLOW) return TOO_SLOW;
      throw error;
    }
  }

  readonly #beforeSteps = (count: number): void => {
    if (count > INLINE_PATTERN_STEPS || this.#clock.monotonicMs() > this.#deadlineMs)
      throw TOO_SLOW;
  };
}
