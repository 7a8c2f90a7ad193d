/** Compiles stored rules on first use, and keeps a bounded number of them. */

import { COMPILED_SCHEMA_BYTES } from "../limits.ts";
import type { Validate } from "./compile.ts";

export class ValidatorCache {
  readonly #compile: (record: string) => Validate;
  /** By record, oldest first. */
  readonly #validators = new Map<string, Validate>();
  #sizeBytes = 0;

  constructor(compile: (record: string) => Validate) {
    this.#compile = compile;
  }

  get(record: string): Validate {
    return this.#validators.getOrInsertComputed(record, () => {
      this.#sizeBytes += record.length;
      for (const oldest of this.#validators.keys()) {
        if (this.#sizeBytes <= COMPILED_SCHEMA_BYTES) break;
        this.#validators.delete(oldest);
        this.#sizeBytes -= oldest.length;
      }
      return this.#compile(record);
    });
  }
}
