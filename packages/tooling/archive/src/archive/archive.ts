/** Reads the objects of an archive and verifies their checksums. */

import { createHash } from "node:crypto";
import { chunksOf, type Destination, type ListedObject } from "../destination/destination.ts";
import { retryThrottled, type WaitForRetry } from "../destination/throttling.ts";
import { ObjectError, orObjectError, UnreadableError } from "../errors.ts";
import {
  checkStored,
  decodeMetadata,
  type Heartbeat,
  type Manifest,
  type Point,
  type SegmentHeader,
  type StoredFile,
} from "../format/metadata.ts";
import {
  fullDataName,
  isChainName,
  manifestName,
  type ParsedName,
  parseName,
} from "../format/names.ts";
import {
  checkSegment,
  decodeSegmentHeader,
  type Segment,
  segmentBytes,
} from "../format/segment.ts";
import { CONCURRENT_READS, HEADER_BYTES, UNREADABLE_HEADERS } from "../limits.ts";
import { listChainTail } from "./chain-tail.ts";
import type { Chain, SegmentFile, Unreadable } from "./chains.ts";

type Listed = ParsedName & { readonly name: string; readonly sizeBytes: number };

/** Methods reject with an ObjectError if an object is missing, corrupt or unreadable. */
export class Archive {
  readonly destination: Destination;
  /** The age private keys. */
  readonly identities: readonly string[];
  /** Obeys `Retry-After`. `segment` does not use it, because its callers first reduce their concurrency. */
  readonly #reader: Pick<Destination, "list" | "read">;

  /** @param waitForRetry - without it, a throttled read fails. */
  constructor(
    destination: Destination,
    identities: readonly string[] = [],
    waitForRetry?: WaitForRetry,
  ) {
    this.destination = destination;
    this.identities = identities;
    const retried = <Result>(read: () => Promise<Result>): Promise<Result> =>
      read().catch((error: unknown) => retryThrottled(error, waitForRetry, read));
    this.#reader =
      waitForRetry === undefined
        ? destination
        : {
            list: () => retried(() => destination.list()),
            read: (...range) => retried(() => destination.read(...range)),
          };
  }

  /** Returns the chains, sorted by start time. Ignores files that are not part of the archive. */
  async chains(): Promise<Chain[]> {
    return this.#chainsOf(await this.#reader.list());
  }

  /**
   * Like `chains`, but may omit older segments and heartbeats, so it must not be used to find damage,
   * holes or expired objects. Returns no chains if the destination cannot list a folder.
   */
  async chainTails(): Promise<Chain[]> {
    const listFolder = this.destination.listFolder?.bind(this.destination);
    if (listFolder === undefined) return [];
    const names = (await listFolder("")).folders.map((folder) => folder.slice(0, -1));
    const read = async (name: string) => this.#chainsOf(await listChainTail(listFolder, name));
    const chains: Chain[] = [];
    for await (const found of readAhead(names.filter(isChainName).sort(), read)) {
      if (found instanceof ObjectError) throw found;
      chains.push(...found);
    }
    return chains;
  }

  async #chainsOf(objects: readonly ListedObject[]): Promise<Chain[]> {
    const byChain = new Map<string, Listed[]>();
    for (const { name, sizeBytes } of objects) {
      const parsed = parseName(name);
      if (parsed === null) continue;
      if (!byChain.has(parsed.chain)) byChain.set(parsed.chain, []);
      byChain.get(parsed.chain)!.push({ ...parsed, name, sizeBytes });
    }
    const chains: Chain[] = [];
    for (const name of [...byChain.keys()].sort()) {
      chains.push(await this.#readChain(name, byChain.get(name)!));
    }
    return chains;
  }

  async #readChain(name: string, objects: Listed[]): Promise<Chain> {
    objects.sort((a, b) => a.index - b.index);
    const fulls: Manifest[] = [];
    const problems: ObjectError[] = [];
    const manifests = objects.filter(({ kind }) => kind === "manifest");
    for await (const full of readAhead(manifests, ({ index }) => this.manifest(name, index))) {
      if (full instanceof ObjectError) problems.push(full);
      else if (full !== null) fulls.push(full);
    }
    const segments = objects.flatMap((object): SegmentFile[] =>
      object.kind === "segment"
        ? [
            {
              name: object.name,
              first: object.first,
              last: object.index,
              sizeBytes: object.sizeBytes,
            },
          ]
        : [],
    );
    const newest = await orObjectError(this.#newestHeartbeat(objects));
    // No restore needs a heartbeat, and the writer soon replaces it.
    const heartbeat = newest instanceof ObjectError ? null : newest;
    const errors = listedDamage(objects, fulls);
    let known = await this.#lastKnownPoint(fulls.at(-1), segments, errors);
    // A heartbeat past the last segment proves that segments have been lost.
    if (known !== null && heartbeat !== null && heartbeat.index > known.index) known = heartbeat;
    const denied = [...problems, ...errors, newest].filter((one) => one instanceof UnreadableError);
    // Corrupt segments and unreadable objects are still part of the chain, so that a restore
    // reports them instead of selecting an older state.
    const lastIndex = denied.reduce(
      (last, { object }) => Math.max(last, parseName(object)!.index),
      Math.max(known?.index ?? 0, segments.at(-1)?.last ?? 0),
    );
    const strays = objects.filter(({ kind, index }) =>
      kind === "full-data"
        ? !fulls.some((full) => full.index === index)
        : kind !== "manifest" && kind !== "segment",
    );
    const sizeBytes = objects.reduce((sum, object) => sum + object.sizeBytes, 0);
    segments.sort((a, b) => a.first - b.first || b.last - a.last);
    return {
      name,
      fulls,
      segments,
      strays,
      problems,
      damage: errors.map(({ damage }) => damage),
      unreadable: denied.map((error) => unreadableOf(error, fulls, lastIndex)),
      lastIndex,
      end: known && { ...known, index: lastIndex },
      knownIndex: known?.index ?? 0,
      heartbeat,
      sizeBytes,
    };
  }

  async #newestHeartbeat(objects: readonly Listed[]): Promise<Heartbeat | null> {
    const names = objects.filter(({ kind }) => kind === "heartbeat").map(({ name }) => name);
    const name = names.sort().at(-1);
    const bytes = name && (await this.#reader.read(name, 0, HEADER_BYTES));
    return bytes ? decodeMetadata<Heartbeat>(name, bytes) : null;
  }

  /**
   * @param segments - sorted by last index.
   * @param damage - receives the errors of the segments that were read.
   */
  async #lastKnownPoint(
    full: Manifest | undefined,
    segments: SegmentFile[],
    damage: ObjectError[],
  ): Promise<Point | null> {
    // Each run of consecutive segments ends a restorable range, so its end is checked too.
    let header: SegmentHeader | null = null;
    for (const run of runsOf(segments, damage))
      header = (await this.#lastHeader(run, full?.index ?? 0, damage)) ?? header;
    if (header !== null && header.last > (full?.index ?? 0)) {
      const { revisions, timeMs, marks, archiveClockMs } = header;
      return {
        index: header.last,
        revision: revisions[1],
        timeMs,
        clockEpoch: marks.at(-1)?.[3],
        archiveClockMs,
      };
    }
    if (full === undefined) return null;
    const { index, revision, timeMs, clockEpoch, archiveClockMs } = full;
    return { index, revision, timeMs, clockEpoch, archiveClockMs };
  }

  /** Returns the last header that can be read, and adds the errors after it to `damage`. */
  async #lastHeader(
    segments: readonly SegmentFile[],
    fullIndex: number,
    damage: ObjectError[],
  ): Promise<SegmentHeader | null> {
    const report = (error: ObjectError): void => {
      if (!damage.some(({ object }) => object === error.object)) damage.push(error);
    };
    let unreadableCount = 0;
    for (const { name, last, sizeBytes } of segments.toReversed()) {
      const header = await orObjectError(this.header(name));
      if (header instanceof ObjectError) {
        // Retention may have removed a segment before the newest snapshot since the listing.
        if (header.damage.isMissing && last <= fullIndex) break;
        report(header);
        if (header instanceof UnreadableError && ++unreadableCount === UNREADABLE_HEADERS) break;
        continue;
      }
      const missing = segmentBytes(header) - sizeBytes;
      if (missing > 0) report(new ObjectError(name, `is truncated: ${missing} bytes are missing`));
      return header;
    }
    return null;
  }

  /** Returns null if the manifest does not exist. */
  async manifest(chain: string, index: number): Promise<Manifest | null> {
    const name = manifestName(chain, index);
    const bytes = await this.#reader.read(name, 0, HEADER_BYTES);
    return bytes && decodeMetadata<Manifest>(name, bytes);
  }

  async header(name: string): Promise<SegmentHeader> {
    const bytes = await this.#reader.read(name, 0, HEADER_BYTES);
    if (bytes === null) throw new ObjectError(name, "is missing");
    return decodeSegmentHeader(name, bytes);
  }

  async segment(name: string): Promise<Segment> {
    const chunks: Buffer[] = [];
    for await (const chunk of chunksOf(this.destination, name)) chunks.push(chunk);
    return checkSegment(name, Buffer.concat(chunks));
  }

  /**
   * Yields a file of a full snapshot without decrypting or decompressing it. The checksum is
   * verified after the last chunk.
   */
  fullData(full: Manifest, part: "db" | "v2"): AsyncIterable<Buffer> {
    return this.#checkedChunks(fullDataName(full, part), full[part]);
  }

  async *#checkedChunks(name: string, expected: StoredFile): AsyncIterable<Buffer> {
    const hash = createHash("sha256");
    let sizeBytes = 0;
    for await (const chunk of chunksOf(this.#reader, name)) {
      hash.update(chunk);
      sizeBytes += chunk.length;
      yield chunk;
    }
    checkStored(name, { sizeBytes, sha256: hash.digest("hex") }, expected);
  }

  async checkFile(name: string, expected: StoredFile): Promise<void> {
    for await (const _chunk of this.#checkedChunks(name, expected));
  }

  async checkFull(full: Manifest): Promise<void> {
    for (const part of ["db", "v2"] as const) {
      await this.checkFile(fullDataName(full, part), full[part]);
    }
  }
}

/** Splits segments, which are sorted by last index, before each gap and each damaged segment. */
function runsOf(segments: readonly SegmentFile[], damage: readonly ObjectError[]): SegmentFile[][] {
  const damaged = new Set(damage.map(({ object }) => object));
  const runs: SegmentFile[][] = [];
  for (const [i, segment] of segments.entries()) {
    if (i === 0 || segment.first > segments[i - 1]!.last + 1 || damaged.has(segment.name))
      runs.push([]);
    runs.at(-1)!.push(segment);
  }
  return runs;
}

function unreadableOf(
  error: UnreadableError,
  fulls: readonly Manifest[],
  lastIndex: number,
): Unreadable {
  const parsed = parseName(error.object)!;
  const { kind, index } = parsed;
  if (parsed.kind === "segment") return { error, kind, first: parsed.first, last: index };
  if (kind === "heartbeat") return { error, kind, first: index, last: index };
  const next = fulls.find((full) => full.index > index);
  return { error, kind, first: index, last: next?.index ?? lastIndex };
}

/** Returns the damage that a listing shows: incomplete snapshots, empty segments and marked objects. */
function listedDamage(objects: readonly Listed[], fulls: readonly Manifest[]): ObjectError[] {
  const sizes = new Map(objects.map(({ name, sizeBytes }) => [name, sizeBytes]));
  const damage: ObjectError[] = [];
  for (const full of fulls) {
    for (const part of ["db", "v2"] as const) {
      const name = fullDataName(full, part);
      if (sizes.get(name) === full[part].sizeBytes) continue;
      damage.push(new ObjectError(name, sizes.has(name) ? "has the wrong size" : "is missing"));
    }
  }
  for (const listed of objects) {
    if (listed.kind === "segment" && listed.sizeBytes === 0)
      damage.push(new ObjectError(listed.name, "is corrupt: it is empty"));
    if (listed.kind !== "damage-mark" || !sizes.has(listed.object)) continue;
    damage.push(new ObjectError(listed.object, "failed verification"));
  }
  return damage;
}

/** Yields the result of `read` for each item in order, reading several concurrently. */
export async function* readAhead<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): AsyncIterable<Result | ObjectError> {
  for (let start = 0; start < items.length; start += CONCURRENT_READS) {
    const batch = items.slice(start, start + CONCURRENT_READS);
    yield* await Promise.all(batch.map((item) => orObjectError(read(item))));
  }
}
