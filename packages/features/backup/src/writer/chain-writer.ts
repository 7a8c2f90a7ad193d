/** Appends the member's committed log entries to a chain, as segments. */

import type { raftpb } from "@kvorum/proto";
import { CommittedLogReader, MissingEntryError } from "@kvorum/storage";
import type { Archive } from "../archive/archive.ts";
import { clusterOf, isUsable, type UsableChain } from "../archive/chains.ts";
import { ObjectError, orObjectError } from "../errors.ts";
import type { Anchor, Manifest, Point, SegmentHeader } from "../format/metadata.ts";
import { anchorOf, redact } from "../format/redaction.ts";
import { encodeSegment } from "../format/segment.ts";
import { SEGMENT_BYTES } from "../limits.ts";
import type { ArchiverEnvironment } from "./environment.ts";
import type { BackupSettings, Mark, MemberFacts } from "./protocol.ts";

/** How many entries before a snapshot are searched for its anchor. */
const ANCHOR_SEARCH_ENTRIES = 64;

export interface WriterContext {
  readonly environment: ArchiverEnvironment;
  readonly archive: Archive;
  readonly settings: BackupSettings;
  readonly member: MemberFacts;
}

/** The end of a chain. */
interface Tail extends Point {
  readonly term: number;
  readonly anchor: Anchor | null;
  /** A lower bound on the revision at `index`; `revision` is an upper bound. */
  readonly lowestRevision: number;
}

const tailOfFull = (full: Manifest): Tail => ({ ...full, lowestRevision: full.revision });

export class ChainWriter {
  readonly name: string;
  lastFull: Manifest;
  readonly #context: WriterContext;
  readonly #reader: CommittedLogReader;
  #tail: Tail;
  /**
   * Entries that failed to encode, with their marks. They are kept for a retry, because the log
   * reader has already consumed them.
   */
  #unencoded: { readonly entries: raftpb.Entry[]; readonly marks: readonly Mark[] } | null = null;
  /**
   * A segment that failed to upload. It is kept for a retry, because the log reader has already
   * consumed its entries.
   */
  #unsent: Awaited<ReturnType<typeof encodeSegment>> | null = null;

  /** Creates the writer for a new chain whose first full snapshot is `full`. */
  static after(context: WriterContext, full: Manifest): ChainWriter {
    return new ChainWriter(context, full, tailOfFull(full), readerFrom(context, full.index + 1));
  }

  /**
   * Resumes the chain whose last entry is in this member's log, if such a chain exists. Matching
   * the cluster ID and the indexes is not enough, because a restored cluster reuses both.
   * @param catchUp - called after the archive is listed, so that the member's log includes the end
   *   of the chain.
   */
  static async resume(
    context: WriterContext,
    catchUp: () => Promise<Mark>,
  ): Promise<ChainWriter | null> {
    const { archive, member, settings } = context;
    const isShared = settings.location.kind === "s3";
    const chains = (await archive.chains())
      .filter(isUsable)
      .filter((chain) => clusterOf(chain) === member.clusterId)
      .filter(({ fulls }) => isShared || fulls[0].memberId === member.memberId)
      .sort((a, b) => b.end.index - a.end.index);
    const applied = await catchUp();
    for (const chain of chains) {
      const tail = await tailOf(archive, chain);
      if (tail === null || tail.anchor === null || tail.index > applied.index) continue;
      const reader = readerFrom(context, tail.anchor.index);
      const entries = readThrough(reader, tail);
      if (entries === null || anchorOf(entries)?.sha256 !== tail.anchor.sha256) continue;
      return new ChainWriter(context, chain.fulls.at(-1)!, tail, reader);
    }
    return null;
  }

  private constructor(
    context: WriterContext,
    full: Manifest,
    tail: Tail,
    reader: CommittedLogReader,
  ) {
    this.name = full.chain;
    this.lastFull = full;
    this.#context = context;
    this.#tail = tail;
    this.#reader = reader;
  }

  /** The end of the archived log. */
  get end(): Point {
    return this.#tail;
  }

  /** The index of the first log entry that `resume` needs. */
  get neededIndex(): number {
    return this.#tail.anchor?.index ?? this.#tail.index;
  }

  /**
   * Writes one segment that ends at or before the last of `marks`. Returns false if there is
   * nothing to write.
   * @throws MissingEntryError if the member's log no longer continues the chain.
   */
  async writeSegment(marks: readonly Mark[]): Promise<boolean> {
    this.#unsent ??= await this.#nextSegment(marks);
    if (this.#unsent === null) return false;
    const { name, header, chunks } = this.#unsent;
    // If the object exists, another writer has archived the same entries.
    await this.#context.archive.destination.create(name, chunks);
    this.#unsent = null;
    this.#tail = tailOfSegment(header);
    return true;
  }

  async #nextSegment(marks: readonly Mark[]) {
    if (this.#unencoded === null) {
      const limit = marks.at(-1);
      if (limit === undefined || limit.index <= this.#tail.index) return null;
      const entries = this.#reader.read(limit, SEGMENT_BYTES);
      if (entries.length === 0) return null;
      this.#unencoded = { entries, marks };
    }
    const segment = await this.#encode(this.#unencoded.entries, this.#unencoded.marks);
    this.#unencoded = null;
    return segment;
  }

  #encode(entries: raftpb.Entry[], marks: readonly Mark[]) {
    const tail = this.#tail;
    const last = entries.at(-1)!.Index;
    const { member, settings } = this.#context;
    const bound = marks.find(({ index }) => index >= last)!;
    const fields = {
      chain: this.name,
      clusterId: member.clusterId,
      revisions: [tail.lowestRevision, bound.revision] as const,
      timeMs: bound.timeMs,
      marks: marks
        .filter(({ index }) => index > tail.index && index <= last)
        .map(({ index, revision, timeMs }) => [index, revision, timeMs] as const),
      anchor: anchorOf(entries) ?? tail.anchor,
      fullIndex: this.lastFull.index,
      applySettings: member.applySettings,
    };
    return encodeSegment(fields, redact(entries), settings.recipients);
  }
}

/**
 * Returns the anchor for a snapshot, or null if the member's log has no non-empty entry shortly
 * before the snapshot.
 */
export function anchorOfSnapshot(
  context: WriterContext,
  at: { index: number; term: number },
): Anchor | null {
  for (const first of [Math.max(1, at.index - ANCHOR_SEARCH_ENTRIES), at.index]) {
    const entries = readThrough(readerFrom(context, first), at);
    if (entries !== null) return anchorOf(entries);
  }
  return null;
}

function readerFrom(
  { environment: { fileSystem }, member }: WriterContext,
  firstIndex: number,
): CommittedLogReader {
  return new CommittedLogReader({ fileSystem, directory: member.walDirectory, firstIndex });
}

/**
 * Reads entries up to and including `last`. Returns null if the log has no entry with that index
 * and term.
 */
function readThrough(
  reader: CommittedLogReader,
  last: { index: number; term: number },
): raftpb.Entry[] | null {
  try {
    const entries = reader.read(last, Number.POSITIVE_INFINITY);
    return entries.at(-1)?.Index === last.index && entries.at(-1)?.Term === last.term
      ? entries
      : null;
  } catch (error) {
    if (error instanceof MissingEntryError) return null;
    throw error;
  }
}

async function tailOf(archive: Archive, { fulls, segments }: UsableChain): Promise<Tail | null> {
  if (segments.length === 0) return tailOfFull(fulls.at(-1)!);
  const { name } = segments.reduce((a, b) => (b.last > a.last ? b : a));
  const segment = await orObjectError(archive.segment(name));
  return segment instanceof ObjectError ? null : tailOfSegment(segment.header);
}

function tailOfSegment({ last, lastTerm, revisions, timeMs, marks, anchor }: SegmentHeader): Tail {
  const lowestRevision = marks.at(-1)?.[1] ?? revisions[0];
  return { index: last, term: lastTerm, revision: revisions[1], lowestRevision, timeMs, anchor };
}
