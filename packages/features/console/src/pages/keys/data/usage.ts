export interface ChildUsage {
  readonly kind: "key" | "prefix";
  readonly path: string;
  keys: number;
  bytes: number;
}

const MAX_CHILDREN = 100;

/** Sums the sizes of a prefix's children in constant memory. Keys must be added in order. */
export class Usage {
  bytes = 0;
  children = 0;
  readonly #prefix: string;
  readonly #delimiter: string;
  /** The largest completed children, followed by the current child, whose size may still grow. */
  #candidates: ChildUsage[] = [];

  constructor(prefix: string, delimiter: string) {
    this.#prefix = prefix;
    this.#delimiter = delimiter;
  }

  add(key: string, bytes: number): void {
    const at = this.#delimiter === "" ? -1 : key.indexOf(this.#delimiter, this.#prefix.length);
    const path = at < 0 ? key : key.slice(0, at + this.#delimiter.length);
    if (this.#candidates.at(-1)?.path !== path) {
      if (this.#candidates.length >= 2 * MAX_CHILDREN) this.#candidates = this.largest();
      this.#candidates.push({ kind: at < 0 ? "key" : "prefix", path, keys: 0, bytes: 0 });
      this.children++;
    }
    const child = this.#candidates.at(-1)!;
    child.keys++;
    child.bytes += bytes;
    this.bytes += bytes;
  }

  largest(): ChildUsage[] {
    return this.#candidates.toSorted((a, b) => b.bytes - a.bytes).slice(0, MAX_CHILDREN);
  }
}
