/** The rules of one auth revision. */

import { bytesToText, type Clock } from "@kvorum/base";
import {
  INLINE_MS,
  INLINE_PATTERN_STEPS,
  INLINE_SCHEMA_BYTES,
  INLINE_VALUE_BYTES,
  INLINE_WORK,
  inlineEvaluations,
  YAML_WEIGHT,
} from "../limits.ts";
import { covers, documentOf, type StoredRule, violationOf, type Write } from "../rule.ts";
import { compileStored } from "../validation/compile.ts";
import { TOO_DEEP } from "../validation/documents.ts";
import { libraries } from "../validation/libraries.ts";
import { ValidatorCache } from "../validation/validator-cache.ts";

/** One value that one rule covers. */
export interface Check {
  readonly rule: StoredRule;
  readonly write: Write;
  readonly key: string;
  readonly document: Uint8Array;
}

export const TOO_SLOW: unique symbol = Symbol("too slow for the member's thread");

export class RuleSet {
  readonly #clock: Clock;
  readonly #validators = new ValidatorCache((record) =>
    compileStored(record, {
      beforeSteps: this.#beforeSteps,
      maxEvaluations: inlineEvaluations(record.length),
    }),
  );
  #byPrefix = new Map<string, StoredRule>();
  /** The distinct lengths of the prefixes, in ascending order. */
  #lengths: number[] = [];
  #hasLibraries = false;
  #deadlineMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#byPrefix.size === 0;
  }

  /** @param rules - at most one for each prefix. */
  replace(rules: readonly StoredRule[]): void {
    this.#byPrefix = new Map(rules.map((rule) => [rule.prefix, rule]));
    this.#lengths = [...new Set(rules.map(({ prefix }) => prefix.length))].sort((a, b) => a - b);
  }

  /** Loads the libraries, one per step. Until then, all values go to the workers. */
  *prepare(): Generator<void, void> {
    for (const load of Object.values(libraries)) yield void load();
    this.#hasLibraries = true;
  }

  checksOf(writes: readonly Write[]): Check[] {
    const checks: Check[] = [];
    for (const write of writes) {
      const key = bytesToText(write.key);
      for (const length of this.#lengths) {
        if (length > key.length) break;
        const rule = this.#byPrefix.get(key.slice(0, length));
        if (rule === undefined || !covers(rule, key)) continue;
        const document = documentOf(key, write);
        if (document !== null) checks.push({ rule, write, key, document });
      }
    }
    return checks;
  }

  /** Returns the first violation, or null if there is none. */
  validateInline(checks: readonly Check[]): string | null | typeof TOO_SLOW {
    let [bytes, work] = [0, 0];
    for (const { rule, document } of checks) {
      if (rule.record.length > INLINE_SCHEMA_BYTES) return TOO_SLOW;
      bytes += document.length * (rule.values === "yaml" ? YAML_WEIGHT : 1);
      work += document.length * rule.record.length;
    }
    if (!this.#hasLibraries || bytes > INLINE_VALUE_BYTES || work > INLINE_WORK) return TOO_SLOW;
    this.#deadlineMs = this.#clock.monotonicMs() + INLINE_MS;
    try {
      for (const { rule, key, document } of checks) {
        this.#beforeSteps(1);
        const reason = this.#validators.get(rule.record)(document);
        // A worker has a larger stack.
        if (reason === TOO_DEEP) return TOO_SLOW;
        if (reason !== null) return violationOf(rule, key, reason);
      }
      return null;
    } catch (error) {
      if (error === TOO_SLOW || error instanceof libraries.jsonSchema().MaxEvaluationsError)
        return TOO_SLOW;
      throw error;
    }
  }

  readonly #beforeSteps = (count: number): void => {
    if (count > INLINE_PATTERN_STEPS || this.#clock.monotonicMs() > this.#deadlineMs)
      throw TOO_SLOW;
  };
}
