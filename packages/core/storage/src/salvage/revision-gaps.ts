/** Determines which parts of the key bucket's gaps a search has filled. */

import { bytesToLatin1, compareBytes, latin1ToBytes } from "@kvorum/base";
import { readUint64, TOMBSTONE_KEY_BYTES } from "../backend/buckets.ts";
import type { KeyGap } from "./readable-records.ts";

const mainOf = (key: Uint8Array): number => readUint64(key, 0);
const subOf = (key: Uint8Array): number => readUint64(key, 9);
const isPut = (key: Uint8Array): boolean => key.length !== TOMBSTONE_KEY_BYTES;

export class GapNarrower {
  readonly #found = new Set<string>();
  #wasPut = false;
  /** If set, consecutive revisions do not show that the first one has all its changes. */
  #hasMultipleChanges = false;

  get foundCount(): number {
    return this.#found.size;
  }

  /** Receives each key of the tree, in order. */
  observe(key: Uint8Array): void {
    this.#hasMultipleChanges ||= subOf(key) > 0 && (this.#wasPut || isPut(key));
    this.#wasPut = isPut(key);
  }

  /** Receives a key that was found within a gap. Returns false for a duplicate. */
  add(key: Uint8Array): boolean {
    const count = this.#found.size;
    this.observe(key);
    return this.#found.add(bytesToLatin1(key)).size > count;
  }

  /** Only revisions above `compacted` are consecutive, so the gaps below it stay. */
  narrow(gaps: readonly KeyGap[], compacted: number): readonly KeyGap[] {
    if (this.#hasMultipleChanges) return gaps;
    const found = [...this.#found].sort().map((name) => latin1ToBytes(name));
    const left: KeyGap[] = [];
    let at = 0;
    for (const gap of gaps) {
      let { after } = gap;
      const advance = (before: Uint8Array | null): void => {
        const last = left.at(-1);
        if (before === null || !isNext(after, before, compacted)) {
          if (last !== undefined && last.before === after) last.before = before;
          else left.push({ after, before });
        }
        after = before;
      };
      while (at < found.length && (gap.before === null || compareBytes(found[at]!, gap.before) < 0))
        advance(found[at++]!);
      advance(gap.before);
    }
    return left;
  }
}

function isNext(previous: Uint8Array | null, key: Uint8Array, compacted: number): boolean {
  const main = previous === null ? 1 : mainOf(previous);
  if (main < compacted) return false;
  if (previous !== null && mainOf(key) === main) return subOf(key) === subOf(previous) + 1;
  return mainOf(key) === main + 1 && subOf(key) === 0;
}
