/** Masks the secrets that cannot be recognized from one key and its value. */

import { bytesToText } from "@kvorum/base";
import type { Pair } from "@kvorum/feature-kit/command";
import { splitHeader } from "@kvorum/key-formats/consul";
import { FlattenedSecrets } from "@kvorum/key-formats/secrets";
import type { Source } from "./source.ts";

export class SourceMask {
  /** Whether a pair was masked. `kvorum revert` has no source, so it would show that pair. */
  isUsed = false;
  readonly #masksAll: boolean;
  readonly #flattened = new FlattenedSecrets();

  constructor({ entries, holdsSecrets }: Source) {
    this.#masksAll = holdsSecrets;
    for (const { key, value } of entries) this.#flattened.observe(key, value);
  }

  async *apply<Value>(pairs: AsyncIterable<Pair<Value>>): AsyncGenerator<Pair<Value>> {
    for await (const pair of pairs) {
      const maskReason = this.#reasonFor(pair);
      this.isUsed ||= maskReason !== undefined;
      yield { ...pair, maskReason };
    }
  }

  #reasonFor({ key, current }: Pair<unknown>): string | undefined {
    if (this.#masksAll) return "this kind of source can hold secrets";
    const name = bytesToText(key);
    // The pairs are sorted, so a stored `name` precedes its `value`.
    if (current) this.#flattened.observe(name, splitHeader(name, bytesToText(current.value)).value);
    return this.#flattened.has(name) ? "another key identifies it as a secret" : undefined;
  }
}
