/**
 * The clear-text metadata of an archive: manifests of full snapshots, segment headers and
 * heartbeats. All are JSON objects with a format version and a checksum. They never contain etcd
 * keys or values.
 */

import { createHash } from "node:crypto";
import { BackupError, ObjectError } from "../errors.ts";
import { heartbeatName, manifestName, segmentName } from "./names.ts";

export const FORMAT_VERSION = 1;

/** A state of the cluster: the entries up to `index` had been applied at `timeMs`. */
export interface Point {
  readonly index: number;
  readonly revision: number;
  /** Unix time in milliseconds. */
  readonly timeMs: number;
  /**
   * Equal for two points if one member observed the whole period between them with a steady clock.
   * 0 if the time is unreliable. Like `archiveClockMs`, it is absent in objects of earlier releases.
   */
  readonly clockEpoch?: number | undefined;
  /**
   * The smallest and the largest amount by which a peer's clock was ahead of the writer's, if they exceed
   * MAX_CLOCK_DIFFERENCE_MS. An amount is negative if the peer was behind.
   */
  readonly peerOffsetsMs?: readonly number[] | undefined;
  /** When the object was written, by the archive clock. See `ArchiveClock`. */
  readonly archiveClockMs?: number | undefined;
}

/** Records that the chain's last entry was still the cluster's newest entry at `timeMs`. */
export interface Heartbeat extends Point {
  readonly chain: string;
}

/** Identifies a history by its last non-empty entry. */
export interface Anchor {
  readonly index: number;
  readonly sha256: string;
}

/** The member's settings that affect the result of applying an entry. */
export interface ApplySettings {
  readonly minLeaseTtlSeconds: number;
  readonly maxLearners: number;
}

/** A summary of the store's state, which a replay must reproduce. */
export interface StateDigest {
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKv: number;
  readonly leasesSha256: string;
  readonly authRevision: number;
  readonly v2Index: number;
  readonly v2Sha256: string;
}

/** Describes an object as it is stored, after compression and encryption. */
export interface StoredFile {
  readonly sizeBytes: number;
  readonly sha256: string;
}

export interface Manifest extends Point {
  readonly chain: string;
  /** The chain's first full snapshot, which retention may have removed. */
  readonly chainStart: Point;
  /**
   * The chains that were ahead of the cluster, or of another cluster, when this chain started.
   * Absent in chains of earlier releases.
   */
  readonly chainsAhead?: readonly string[] | undefined;
  /** In hexadecimal, like `memberId`. */
  readonly clusterId: string;
  readonly memberId: string;
  readonly term: number;
  readonly anchor: Anchor | null;
  /** The writer's retention window. Readers use it to distinguish expired from missing objects. */
  readonly retentionMs: number;
  /** Empty if the files are not encrypted. */
  readonly recipients: readonly string[];
  readonly state: StateDigest;
  readonly keysCount: number;
  /** The size of the unpacked database. */
  readonly databaseBytes: number;
  readonly db: StoredFile;
  readonly v2: StoredFile;
}

export interface SegmentHeader {
  readonly chain: string;
  readonly clusterId: string;
  /** Inclusive, like `last`. */
  readonly first: number;
  readonly last: number;
  readonly lastTerm: number;
  /**
   * A lower bound on the revision before the first entry, and an upper bound on the revision after
   * the last entry. A bound is exact if a time mark was recorded at that position.
   */
  readonly revisions: readonly [lowest: number, highest: number];
  /** A time by which all entries of the segment had been applied. */
  readonly timeMs: number;
  readonly marks: readonly (readonly [
    index: number,
    revision: number,
    timeMs: number,
    clockEpoch?: number,
    ...peerOffsetsMs: number[],
  ])[];
  readonly archiveClockMs?: number;
  readonly anchor: Anchor | null;
  /** The index of the chain's newest full snapshot at the time the segment was written. */
  readonly fullIndex: number;
  readonly applySettings: ApplySettings;
  readonly isEncrypted: boolean;
  readonly body: StoredFile;
}

type Metadata = Manifest | SegmentHeader | Heartbeat;

export function sha256Of(data: Uint8Array | string): string {
  return createHash("sha256").update(data).digest("hex");
}

/** Returns one line of JSON. */
export function encodeMetadata(fields: Metadata): Buffer {
  const content = { format: FORMAT_VERSION, ...fields };
  const checksum = sha256Of(JSON.stringify(content));
  return Buffer.from(`${JSON.stringify({ ...content, checksum })}\n`);
}

/** @throws ObjectError if the metadata is corrupt, or BackupError if a later release wrote it. */
export function decodeMetadata<Fields extends Metadata>(object: string, bytes: Buffer): Fields {
  let parsed: Record<string, unknown>;
  try {
    parsed = { ...JSON.parse(bytes.toString()) };
  } catch {
    throw new ObjectError(object, "is corrupt: its metadata is truncated or not JSON");
  }
  const { checksum, ...content } = parsed;
  if (checksum !== sha256Of(JSON.stringify(content))) {
    throw new ObjectError(object, "is corrupt: its metadata does not match its checksum");
  }
  const { format, ...fields } = content;
  if (format !== FORMAT_VERSION) {
    throw new BackupError(
      `${object} has format version ${JSON.stringify(format)}, but this release supports only version ${FORMAT_VERSION}; upgrade Kvorum`,
    );
  }
  const metadata = fields as unknown as Fields;
  const original = nameOf(metadata);
  if (original !== object) throw new ObjectError(object, `is corrupt: it is a copy of ${original}`);
  return metadata;
}

/** Returns the name under which the metadata was written. */
function nameOf(metadata: Metadata): string {
  if ("first" in metadata) return segmentName(metadata.chain, metadata.first, metadata.last);
  return "db" in metadata ? manifestName(metadata.chain, metadata.index) : heartbeatName(metadata);
}

/** @throws ObjectError unless `actual` matches `expected`. */
export function checkStored(object: string, actual: StoredFile, expected: StoredFile): void {
  if (actual.sizeBytes < expected.sizeBytes) {
    const missing = expected.sizeBytes - actual.sizeBytes;
    throw new ObjectError(object, `is truncated: ${missing} bytes are missing`);
  }
  if (actual.sha256 !== expected.sha256) {
    throw new ObjectError(object, "is corrupt: its contents do not match its checksum");
  }
}

export function describePoint({ index, revision }: Pick<Point, "index" | "revision">): string {
  return `index ${index} (revision ${revision})`;
}
