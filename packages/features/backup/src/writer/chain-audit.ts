/** Checks that the destination still has the objects of the chain that a writer appends to. */

import {
  type Archive,
  type Chain,
  encodeMetadata,
  fullDataName,
  type Manifest,
  manifestName,
  ObjectError,
  parseName,
  readAhead,
  segmentBytes,
} from "@kvorum/archive";

export class ChainAudit {
  readonly #archive: Archive;
  /** The sizes of the objects that the next probe reads. Null if another writer stored the segment. */
  readonly #recent = new Map<string, number | null>();
  /** The last index of each manifest and segment that the next listing must contain. */
  readonly #expected = new Map<string, number>();

  constructor(archive: Archive) {
    this.#archive = archive;
  }

  addSegment(name: string, sizeBytes: number | null): void {
    this.#recent.set(name, sizeBytes);
    this.#expected.set(name, parseName(name)!.index);
  }

  addManifest(full: Manifest): void {
    const name = manifestName(full.chain, full.index);
    // A manifest is valid without its final newline.
    this.#recent.set(name, encodeMetadata(full).length - 1);
    this.#expected.set(name, full.index);
  }

  addFull(full: Manifest): void {
    this.addManifest(full);
    for (const part of ["db", "v2"] as const)
      this.#recent.set(fullDataName(full, part), full[part].sizeBytes);
  }

  /**
   * Reads the last byte of each object that was uploaded since the last probe, and of the object that
   * was the newest then. An upload can succeed in a destination that has just lost everything else.
   * @param newest - also read by the next probe.
   */
  async probe(newest: string): Promise<ObjectError[]> {
    const errors: ObjectError[] = [];
    const intact: string[] = [];
    for await (const result of readAhead([...this.#recent], (entry) => this.#probe(...entry))) {
      if (result instanceof ObjectError) errors.push(result);
      else intact.push(result);
    }
    // If a missing mount returns, the objects that were written under it disappear.
    if (errors.length === 0)
      for (const name of intact) if (name !== newest) this.#recent.delete(name);
    return errors;
  }

  async #probe(name: string, knownBytes: number | null): Promise<string> {
    const sizeBytes = knownBytes ?? segmentBytes(await this.#archive.header(name));
    this.#recent.set(name, sizeBytes);
    const last = await this.#archive.destination.read(name, sizeBytes - 1, 1);
    if (last === null) throw new ObjectError(name, "is missing");
    if (last.length > 0) return name;
    // Without conditional writes, another member may have replaced the object with a shorter one.
    const { kind, chain, index } = parseName(name)!;
    if (kind === "segment") {
      this.#recent.set(name, segmentBytes((await this.#archive.segment(name)).header));
      return name;
    }
    const full = await this.#archive.manifest(chain, index);
    if (full === null) throw new ObjectError(manifestName(chain, index), "is missing");
    await this.#archive.checkFull(full);
    this.addFull(full);
    return name;
  }

  /** Stops probing an object that the newest state does not need. */
  dismiss(name: string): void {
    this.#recent.delete(name);
  }

  /** Call it before requesting a listing, which may omit the objects that are uploaded afterwards. */
  expectedObjects(): string[] {
    return [...this.#expected.keys()];
  }

  /**
   * Returns one of `expected` that the listing lacks, and expects the listed objects from now on.
   * @param expiredIndex - retention may have removed the objects that precede the snapshot at this index.
   */
  findLost(chain: Chain, expected: readonly string[], expiredIndex: number): string | undefined {
    const listed = new Map([
      ...chain.fulls.map(({ index }) => [manifestName(chain.name, index), index] as const),
      ...chain.problems.map(({ object }) => [object, parseName(object)!.index] as const),
      ...chain.segments.map(({ name, last }) => [name, last] as const),
    ]);
    for (const [name, index] of listed) this.#expected.set(name, index);
    for (const [name, index] of this.#expected)
      if (index <= expiredIndex && name !== manifestName(chain.name, expiredIndex))
        this.#expected.delete(name);
    return expected.find((name) => this.#expected.has(name) && !listed.has(name));
  }
}

/** Whether a restore of the newest state reads the object, if `lastFull` is the newest snapshot. */
export function isNeededAfter(lastFull: Manifest, object: string): boolean {
  const { chain, kind, index } = parseName(object)!;
  if (chain !== lastFull.chain || kind === "heartbeat") return false;
  return kind === "segment" ? index > lastFull.index : index >= lastFull.index;
}
