/** Recognizes a `--prune` that deletes every key because of a wrong prefix. */

import { bytesToText } from "@kvorum/base";
import { type Pair, skipOf } from "@kvorum/feature-kit/command";

export class PruneGuard {
  readonly #prefix: string;
  /** The names in both sets are relative to the prefix. */
  readonly #deleted = new Set<string>();
  readonly #wanted = new Set<string>();
  #keepsKey = false;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Records the pairs of a plan, and yields them unchanged. */
  async *observe<Source>(pairs: AsyncIterable<Pair<Source>>): AsyncGenerator<Pair<Source>> {
    for await (const pair of pairs) {
      const name = bytesToText(pair.key).slice(this.#prefix.length);
      const isPrunable = pair.current !== undefined && skipOf(pair) === undefined;
      if (pair.wanted !== null) {
        this.#wanted.add(name);
        this.#keepsKey ||= isPrunable;
      } else if (isPrunable) this.#deleted.add(name);
      yield pair;
    }
  }

  /** Returns the reason why the observed plan needs a review, if it does. */
  warning(): string | undefined {
    if (this.#keepsKey || this.#deleted.size === 0) return undefined;
    const prefix = this.#prefix;
    const start = `--prune would delete every key under ${prefix}`;
    if (prefix === "/") return `${start}. Check --prefix for an unset variable.`;
    const move =
      findNested(this.#wanted, this.#deleted) ?? findNested(this.#deleted, this.#wanted)?.reverse();
    return (
      move &&
      `${start}, and move ${prefix}${move[0]} to ${prefix}${move[1]}. Check --prefix and --strip-prefix.`
    );
  }
}

/** Returns one of `names`, and one of `paths` that consists of leading folders and that name. */
function findNested(paths: Set<string>, names: Set<string>): string[] | undefined {
  for (const path of paths) {
    for (const { index } of path.matchAll(/\/(?!$)/g)) {
      const name = path.slice(index + 1);
      if (names.has(name)) return [name, path];
    }
  }
  return undefined;
}
