/** Appends the member's committed log entries to a chain, as segments. */

import {
  type Anchor,
  type Archive,
  anchorOf,
  type Damage,
  encodeMetadata,
  encodeSegment,
  heartbeatName,
  type Manifest,
  manifestName,
  type Point,
  parseName,
  redact,
  type SegmentHeader,
  segmentBytes,
  segmentName,
  UnreadableError,
  type UsableChain,
} from "@kvorum/archive";
import { assertFeature, messageOf } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { CommittedLogReader, MissingEntryError } from "@kvorum/storage";
import { HEARTBEAT_INTERVALS, SEGMENT_BYTES } from "../limits.ts";
import { ChainAudit } from "./chain-audit.ts";
import type { WriterContext } from "./context.ts";
import type { Mark } from "./protocol.ts";

/** How many entries before a snapshot are searched for its anchor. */
const ANCHOR_SEARCH_ENTRIES = 64;

/** The end of a chain. */
interface Tail extends Point {
  /** The name of the object that holds the last entry. */
  readonly object: string;
  /** The size of that object, if it is a segment. */
  readonly segmentBytes?: number;
  readonly term: number;
  readonly anchor: Anchor | null;
  /** A lower bound on the revision at `index`; `revision` is an upper bound. */
  readonly lowestRevision: number;
}

const tailOfFull = (full: Manifest): Tail => ({
  ...full,
  object: manifestName(full.chain, full.index),
  lowestRevision: full.revision,
});

export class ChainWriter {
  readonly name: string;
  readonly audit: ChainAudit;
  lastFull: Manifest;
  /** The snapshot after the hole that this writer fills. Its segments must not appear newer. */
  successor: Manifest | null = null;
  readonly #context: WriterContext;
  readonly #reader: CommittedLogReader;
  #tail: Tail;
  /** The tail when a probe last found all objects. */
  #probedTail: Tail;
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
  /** The names of the chain's heartbeats, oldest first. */
  #heartbeats: string[] = [];
  /** The monotonic time of this writer's last segment or heartbeat. */
  #writtenMs: number;

  /** Creates the writer for a new chain whose first full snapshot is `full`. */
  static after(context: WriterContext, full: Manifest): ChainWriter {
    return new ChainWriter(context, full, tailOfFull(full), readerFrom(context, full.index + 1));
  }

  /**
   * Resumes `chain` if its last entry is in this member's log, and returns null otherwise. Matching
   * the cluster ID and the indexes is not enough, because a recreated cluster reuses both.
   * @throws ObjectError if the chain's last segment is corrupt or unreadable.
   */
  static async resume(
    context: WriterContext,
    chain: UsableChain,
    applied: Mark,
  ): Promise<ChainWriter | null> {
    const tail = await tailOf(context.archive, chain);
    if (tail.anchor === null || tail.index > applied.index) return null;
    const reader = readerFrom(context, tail.anchor.index);
    const entries = readThrough(reader, tail);
    if (entries === null || anchorOf(entries)?.sha256 !== tail.anchor.sha256) return null;
    const writer = new ChainWriter(context, chain.fulls.at(-1)!, tail, reader);
    const names = chain.strays.map(({ name }) => name);
    writer.#heartbeats = names.filter((name) => parseName(name)?.kind === "heartbeat").sort();
    return writer;
  }

  private constructor(
    context: WriterContext,
    full: Manifest,
    tail: Tail,
    reader: CommittedLogReader,
  ) {
    this.name = full.chain;
    this.lastFull = full;
    this.audit = new ChainAudit(context.archive);
    if (tail.index > full.index) this.audit.addSegment(tail.object, tail.segmentBytes ?? null);
    else this.audit.addManifest(full);
    this.#context = context;
    this.#tail = this.#probedTail = tail;
    this.#reader = reader;
    this.#writtenMs = context.environment.clock.monotonicMs();
  }

  /** The end of the archived log. */
  get end(): Point {
    return this.#tail;
  }

  /** The object without which the newest archived state could not be restored. */
  get newestObject(): string {
    const { index } = this.lastFull;
    return this.#tail.index > index ? this.#tail.object : manifestName(this.name, index);
  }

  /** The first log entry that `resume` needs, even if the objects since the last probe are lost. */
  get neededIndex(): number {
    return this.#probedTail.anchor?.index ?? this.#probedTail.index;
  }

  /** Returns the recent objects that are missing, truncated or unreadable. */
  async probe(): Promise<Damage[]> {
    const tail = this.#tail;
    const errors = await this.audit.probe(this.newestObject);
    if (errors.length === 0) this.#probedTail = tail;
    return errors.map(({ damage }) => damage);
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
    assertFeature(header.first === this.#tail.index + 1, "a segment does not continue its chain");
    assertFeature(
      this.successor === null || header.last <= this.successor.index,
      "a segment extends past the hole that it fills",
    );
    // If the object exists, another writer has archived the same entries.
    const isCreated = await this.#context.archive.destination.create(name, chunks);
    this.audit.addSegment(name, isCreated ? segmentBytes(header) : null);
    this.#unsent = null;
    this.#tail = tailOfSegment(header);
    this.#context.archiveClock.recorded(header.archiveClockMs);
    this.#writtenMs = this.#context.environment.clock.monotonicMs();
    return true;
  }

  /** Records periodically that the cluster is idle, so that its archive does not look abandoned. */
  async writeHeartbeat(): Promise<void> {
    const { archive, archiveClock, calls, environment, settings } = this.#context;
    const nowMs = environment.clock.monotonicMs();
    if (nowMs - this.#writtenMs < HEARTBEAT_INTERVALS * settings.segmentIntervalMs) return;
    const current = await calls.confirm();
    if (current?.index !== this.#tail.index) return;
    const heartbeat = { chain: this.name, ...current, archiveClockMs: archiveClock.nowMs };
    const name = heartbeatName(heartbeat);
    await archive.destination.create(name, [encodeMetadata(heartbeat)]);
    this.#heartbeats.push(name);
    archiveClock.recorded(heartbeat.archiveClockMs);
    this.#writtenMs = nowMs;
    // Keep the previous heartbeat, because a reader may just have listed it as the newest.
    for (const outdated of this.#heartbeats.splice(0, this.#heartbeats.length - 2)) {
      // A destination that forbids deletions must not fail the backup.
      await archive.destination
        .remove(outdated)
        .catch((error: unknown) => calls.countFailure("retention", messageOf(error)));
    }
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
    const { archiveClock, member, settings } = this.#context;
    const bound = marks.find(({ index }) => index >= last);
    assertFeature(bound !== undefined, "a segment has entries that the member has not applied");
    assertFeature(entries.length === last - tail.index, "a segment omits or repeats entries");
    const fields = {
      chain: this.name,
      clusterId: member.clusterId,
      revisions: [tail.lowestRevision, bound.revision] as const,
      timeMs: bound.timeMs,
      marks: marks
        .filter(({ index }) => index > tail.index && index <= last)
        .map(
          ({ index, revision, timeMs, clockEpoch, peerOffsetsMs = [] }) =>
            [index, revision, timeMs, clockEpoch, ...peerOffsetsMs] as const,
        ),
      archiveClockMs:
        this.successor === null ? archiveClock.nowMs : (this.successor.archiveClockMs ?? 1) - 1,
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

async function tailOf(archive: Archive, { fulls, segments }: UsableChain): Promise<Tail> {
  if (segments.length === 0) return tailOfFull(fulls.at(-1)!);
  const { name, last } = segments.reduce((a, b) => (b.last > a.last ? b : a));
  try {
    return tailOfSegment((await archive.segment(name)).header);
  } catch (error) {
    if (error instanceof UnreadableError && last === fulls.at(-1)!.index)
      return tailOfFull(fulls.at(-1)!);
    throw error;
  }
}

function tailOfSegment(header: SegmentHeader): Tail {
  const { chain, first, last, lastTerm, revisions, timeMs, marks, anchor } = header;
  const object = segmentName(chain, first, last);
  const lowestRevision = marks.at(-1)?.[1] ?? revisions[0];
  return {
    object,
    segmentBytes: segmentBytes(header),
    index: last,
    term: lastTerm,
    revision: revisions[1],
    lowestRevision,
    timeMs,
    anchor,
  };
}
