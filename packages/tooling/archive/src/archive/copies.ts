/**
 * Proves that chains are copies of one history, as members write them to a shared directory. Cluster
 * IDs, indexes and terms prove nothing, because a re-created cluster repeats them. Only the hash of
 * an entry does.
 */

import { type BackupError, isDenied, ObjectError } from "../errors.ts";
import type { Anchor } from "../format/metadata.ts";
import { anchorOf } from "../format/redaction.ts";
import { entriesOf } from "../format/segment.ts";
import type { Archive } from "./archive.ts";
import { type Chain, clusterOf, isUsable, type Stop, withoutUnreadable } from "./chains.ts";

/** An error means that the proof is in an object that this host cannot read or decrypt. */
export type Proof = "same" | "different" | "unknown" | BackupError;

/** A set of chains that provably hold one history. */
export class Copies {
  readonly #archive: Archive;
  readonly #stop: Stop;
  readonly #proven: Chain[] = [];
  /** For each chain, the entries in which the last search found no write, so that the next skips them. */
  readonly #withoutWrites = new Map<Chain, { after: number; last: number }>();
  #denial: BackupError | null = null;

  /** @param stop - if the ends of two chains cannot be compared, they must agree up to here. */
  constructor(archive: Archive, stop: Stop) {
    this.#archive = archive;
    this.#stop = stop;
  }

  /** Adds the chains, and stops at the first one that is not a proven copy. */
  async add(...chains: readonly Chain[]): Promise<Proof> {
    for (const chain of chains.toSorted((a, b) => survivingEnd(b) - survivingEnd(a))) {
      if (this.#proven.includes(chain)) continue;
      const proof = this.#proven.length === 0 ? "same" : await this.#prove(chain);
      if (proof !== "same") return proof;
      this.#proven.push(chain);
    }
    return "same";
  }

  async #prove(chain: Chain): Promise<Proof> {
    this.#denial = null;
    const end = Math.min(survivingEnd(chain), Math.max(...this.#proven.map(survivingEnd)));
    // Two histories can both contain a shorter chain, so that chain cannot link them.
    for (const other of this.#proven.filter((one) => survivingEnd(one) >= end)) {
      const isSame = await this.#compare(chain, other, end);
      if (isSame !== null) return isSame ? "same" : "different";
    }
    return this.#denial ?? "unknown";
  }

  /** Compares two chains at the last position at which that is possible. Null if there is none. */
  async #compare(a: Chain, b: Chain, end: number): Promise<boolean | null> {
    if (isUsable(a) && isUsable(b) && clusterOf(a) !== clusterOf(b)) return false;
    const last = Math.min(a.lastIndex, b.lastIndex);
    const first = Math.min(end, Math.max(firstIndexOf(a), firstIndexOf(b)));
    const positions = [...positionsOf(a), ...positionsOf(b)]
      .filter(({ index }) => first <= index && index <= last)
      .sort((x, y) => y.index - x.index);
    for (const position of positions) {
      if (position.index < end) {
        const value = await this.#valueAt(position);
        if (value === null) continue;
        if (value < this.#stop.value) break;
      }
      const isSame = await this.#compareAt(a, b, position.index);
      if (isSame !== null) return isSame;
    }
    return null;
  }

  /** Returns the position's index, or a lower bound on its revision. */
  async #valueAt(position: Position): Promise<number | null> {
    if (this.#stop.kind === "index") return position.index;
    if ("revision" in position) return position.revision;
    const header = await this.#orNull(this.#archive.header(position.segment));
    return header && (header.marks.at(-1)?.[1] ?? header.revisions[0]);
  }

  async #compareAt(a: Chain, b: Chain, index: number): Promise<boolean | null> {
    // The anchors in the metadata need no private key.
    const stored = [await this.#storedAnchor(a, index), await this.#storedAnchor(b, index)];
    if (stored[0] && stored[1]) return stored[0].sha256 === stored[1].sha256;
    const x = await this.#lastWrite(a, index);
    const y = x && (await this.#lastWrite(b, index));
    if (x === null || y === null) return null;
    if (x.index === y.index) return x.sha256 === y.sha256;
    return (x.index > y.index ? x : y).mayBeLogin ? null : false;
  }

  /** Returns the anchor of the log up to `index`, if the chain's metadata records it. */
  async #storedAnchor(chain: Chain, index: number): Promise<Anchor | null> {
    const full = chain.fulls.find((one) => one.index >= index);
    if (full?.anchor && full.anchor.index <= index) return full.anchor;
    for (const { name } of segmentsAt(chain, index)) {
      const header = await this.#orNull(this.#archive.header(name));
      if (header?.anchor && header.anchor.index <= index) return header.anchor;
    }
    return null;
  }

  /**
   * Returns the anchor of the last entry up to `index` that survives redaction. If the entries are
   * unavailable, returns the stored anchor, which may identify a login that other chains omit.
   */
  async #lastWrite(
    chain: Chain,
    index: number,
  ): Promise<(Anchor & { mayBeLogin: boolean }) | null> {
    const known = this.#withoutWrites.get(chain);
    let end = known && known.after < index && index <= known.last ? known.after : index;
    for (const { name, first, last } of chain.segments.toReversed()) {
      if (first > end || last < end) continue;
      const segment = await this.#orNull(this.#archive.segment(name));
      const entries = segment && (await this.#orNull(entriesOf(segment, this.#archive.identities)));
      if (entries === null) continue;
      const entry = entries.findLast((one) => one.index <= end && one.data !== null);
      if (entry !== undefined) {
        const { index: Index, term: Term, type: Type, data: Data } = entry;
        return { ...anchorOf([{ Index, Term, Type, Data }])!, mayBeLogin: false };
      }
      end = first - 1;
      this.#withoutWrites.set(chain, { after: end, last: index });
    }
    const anchor = await this.#storedAnchor(chain, end);
    return anchor && { ...anchor, mayBeLogin: true };
  }

  async #orNull<Result>(read: Promise<Result>): Promise<Result | null> {
    try {
      return await read;
    } catch (error) {
      if (isDenied(error)) this.#denial ??= error;
      else if (!(error instanceof ObjectError)) throw error;
      return null;
    }
  }
}

/** The last index of a full snapshot or of a segment. */
type Position = { readonly index: number } & (
  | { readonly revision: number }
  | { readonly segment: string }
);

const positionsOf = ({ fulls, segments }: Chain): Position[] => [
  ...fulls,
  ...segments.map(({ name, last }) => ({ index: last, segment: name })),
];

const firstIndexOf = ({ fulls, segments, lastIndex }: Chain): number =>
  Math.min(fulls[0]?.index ?? lastIndex, segments[0]?.first ?? lastIndex);

const segmentsAt = ({ segments }: Chain, index: number) =>
  segments.filter(({ first, last }) => first <= index && index <= last);

/** Omits entries that no host can restore. An unreadable object may still hold another history. */
function survivingEnd(chain: Chain): number {
  const damaged = new Set(withoutUnreadable(chain).damage.map(({ object }) => object));
  const manifests = chain.unreadable.filter(({ kind }) => kind === "manifest");
  return chain.segments.reduce(
    (end, { name, last }) => (damaged.has(name) ? end : Math.max(end, last)),
    Math.max(chain.fulls.at(-1)?.index ?? 0, manifests.at(-1)?.first ?? 0),
  );
}
