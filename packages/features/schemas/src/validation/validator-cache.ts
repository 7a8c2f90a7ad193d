/** Compiles stored rules on first use, and keeps a bounded number of them. */

import { BoundedMap } from "@kvorum/base";
import { COMPILED_SCHEMA_BYTES } from "../limits.ts";
import type { Validate } from "./compile.ts";

export class ValidatorCache {
  readonly #compile: (record: string) => Validate;
  /** By record. */
  readonly #validators = new BoundedMap<string, Validate>({ maxBytes: COMPILED_SCHEMA_BYTES });

  constructor(compile: (record: string) => Validate) {
    this.#compile = compile;
  }

  get(record: string): Validate {
    let validate = this.#validators.get(record);
    if (validate === undefined) {
      validate = this.#compile(record);
      this.#validators.set(record, validate, record.length);
    }
    return validate;
  }
}
