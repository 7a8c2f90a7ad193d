/**
 * Sums the space used by keys, grouped by prefix. Memory use depends on `top`, not on the number of
 * keys.
 */

/**
 * The admin call that makes a member measure its space usage. It takes `depth` and `top`, and
 * returns a `Usage`.
 */
export const USAGE_CALL = "/kvorum.Diagnosis/Usage";
export const USAGE_LIMITS = { depth: 32, top: 1000 } as const;

/**
 * The space that one key uses. Sizes refer to the stored records, which consist of the key, the
 * value and a few bytes of metadata.
 */
export interface KeyUsage {
  /** A byte string: one character per byte. */
  readonly key: string;
  /** Zero for a deleted key. */
  readonly liveBytes: number;
  /** The size of the superseded revisions that have not been compacted. */
  readonly historyBytes: number;
  /** The key's version, or the number of its stored revisions if that is larger. */
  readonly writes: number;
}

export interface PrefixUsage {
  /** A byte string. Empty for the keys without a slash. */
  readonly prefix: string;
  keys: number;
  liveBytes: number;
  historyBytes: number;
}

export interface Usage {
  readonly total: Omit<PrefixUsage, "prefix">;
  readonly prefixCount: number;
  readonly prefixes: readonly PrefixUsage[];
  readonly largestKeys: readonly KeyUsage[];
  readonly mostWrittenKeys: readonly KeyUsage[];
}

/**
 * Returns the key up to its `depth`th slash, or up to its last slash if it has fewer. A leading
 * slash does not count.
 */
export function prefixOf(key: string, depth: number): string {
  let end = key.startsWith("/") ? 1 : 0;
  for (let level = 0; level < depth; level++) {
    const slash = key.indexOf("/", end);
    if (slash < 0) break;
    end = slash + 1;
  }
  return key.slice(0, end);
}

export class UsageTally {
  readonly #depth: number;
  readonly #total = { keys: 0, liveBytes: 0, historyBytes: 0 };
  /**
   * The prefixes of the most recent key. Keys arrive in order, so the totals of all other prefixes
   * are final.
   */
  #open: PrefixUsage[] = [];
  #prefixCount = 0;
  readonly #prefixes: Top<PrefixUsage>;
  readonly #largest: Top<KeyUsage>;
  readonly #mostWritten: Top<KeyUsage>;

  constructor({ depth, top }: { readonly depth: number; readonly top: number }) {
    this.#depth = depth;
    this.#prefixes = new Top(top, (usage) => usage.liveBytes + usage.historyBytes);
    this.#largest = new Top(top, (usage) => usage.liveBytes);
    this.#mostWritten = new Top(top, (usage) => usage.writes);
  }

  /** Keys must be added in ascending order. */
  add(usage: KeyUsage): void {
    for (const sum of [this.#total, this.#group(usage.key)]) {
      if (usage.liveBytes > 0) sum.keys++;
      sum.liveBytes += usage.liveBytes;
      sum.historyBytes += usage.historyBytes;
    }
    if (usage.liveBytes > 0) this.#largest.offer(usage);
    if (usage.writes > 1) this.#mostWritten.offer(usage);
  }

  finish(): Usage {
    for (const group of this.#open.splice(0)) this.#prefixes.offer(group);
    return {
      total: this.#total,
      prefixCount: this.#prefixCount,
      prefixes: this.#prefixes.items,
      largestKeys: this.#largest.items,
      mostWrittenKeys: this.#mostWritten.items,
    };
  }

  #group(key: string): PrefixUsage {
    const prefix = prefixOf(key, this.#depth);
    const known = this.#open.find((group) => group.prefix === prefix);
    if (known !== undefined) return known;
    const group = { prefix, keys: 0, liveBytes: 0, historyBytes: 0 };
    const open = [group];
    for (const other of this.#open) {
      if (key.startsWith(other.prefix)) open.push(other);
      else this.#prefixes.offer(other);
    }
    this.#open = open;
    this.#prefixCount++;
    return group;
  }
}

/** Keeps the items with the highest weights, in descending order. */
class Top<Item> {
  readonly items: Item[] = [];
  readonly #size: number;
  readonly #weight: (item: Item) => number;

  constructor(size: number, weight: (item: Item) => number) {
    this.#size = size;
    this.#weight = weight;
  }

  offer(item: Item): void {
    const weight = this.#weight(item);
    const position = this.items.findLastIndex((other) => this.#weight(other) >= weight) + 1;
    if (position === this.#size) return;
    this.items.splice(position, 0, item);
    if (this.items.length > this.#size) this.items.pop();
  }
}
