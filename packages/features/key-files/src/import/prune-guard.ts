/** Recognizes a `--prune` that deletes every key because of a wrong prefix. */

import { bytesToText } from "@kvorum/base";
import { type Pair, skipOf } from "@kvorum/feature-kit/command";

export class PruneGuard {
  readonly #prefix: string;
  #deletesKey = false;
  /** Whether a stored or wanted key is in a folder below the prefix. */
  #hasFolder = false;
  #keepsKey = false;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Records the pairs of a plan, and yields them unchanged. */
  async *observe<Source>(pairs: AsyncIterable<Pair<Source>>): AsyncGenerator<Pair<Source>> {
    for await (const pair of pairs) {
      if (skipOf(pair) === undefined) {
        this.#hasFolder ||= bytesToText(pair.key).includes("/", this.#prefix.length);
        this.#deletesKey ||= pair.wanted === null;
        this.#keepsKey ||= pair.wanted !== null && pair.current !== undefined;
      }
      yield pair;
    }
  }

  /** Returns the reason why the observed plan needs a review, if it does. */
  warning(
    advice = "Check --prefix for an unset variable, and check --strip-prefix.",
  ): string | undefined {
    if (this.#keepsKey || !this.#deletesKey) return undefined;
    // A flat list, such as the names on call, is often replaced as a whole.
    if (!this.#hasFolder && this.#prefix !== "/") return undefined;
    return `--prune would delete every key under ${this.#prefix}. ${advice}`;
  }
}
