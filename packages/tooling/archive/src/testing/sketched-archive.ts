/** An archive with valid names and metadata but without real data, for tests of the bookkeeping. */

import { Archive } from "../archive/archive.ts";
import {
  encodeMetadata,
  type Manifest,
  type Point,
  type SegmentHeader,
  sha256Of,
} from "../format/metadata.ts";
import {
  chainName,
  fullDataName,
  heartbeatName,
  manifestName,
  segmentName,
} from "../format/names.ts";
import { MemoryDestination } from "./memory-destination.ts";

const EMPTY = { sizeBytes: 0, sha256: sha256Of("") };
export const HOUR_MS = 3_600_000;

/** Simulates a cluster and its writer. */
export class SketchedArchive {
  readonly destination = new MemoryDestination();
  readonly archive = new Archive(this.destination);
  clusterId = "c1";
  index = 5;
  revision = 1;
  timeMs = Date.UTC(2026, 0, 1);
  /** Change only `timeMs` to simulate a jump of the wall clock. */
  archiveClockMs = 0;
  clockEpoch = 1;
  peerOffsetsMs: number[] = [];
  chainsAhead: string[] | undefined;
  retentionMs = 24 * HOUR_MS;
  chain = "";
  #chainsCount = 0;
  #chainStart: Point = this.point;
  #fullIndex = 0;
  #archived: Point = this.point;

  get point(): Point {
    const { index, revision, timeMs, clockEpoch, archiveClockMs } = this;
    return { index, revision, timeMs, clockEpoch, archiveClockMs };
  }

  /** Simulates `count` puts and advances the clock by `hours`. */
  write(count: number, hours: number): void {
    this.index += count;
    this.revision += count;
    this.timeMs += hours * HOUR_MS;
    this.archiveClockMs += hours * HOUR_MS;
  }

  jumpClock(hours: number): void {
    this.timeMs += hours * HOUR_MS;
    this.clockEpoch++;
  }

  heartbeat(hours: number): void {
    this.write(0, hours);
    const heartbeat = { chain: this.chain, ...this.point };
    this.destination.objects.set(heartbeatName(heartbeat), encodeMetadata(heartbeat));
  }

  startChain(): string {
    this.timeMs++;
    this.archiveClockMs++;
    this.chain = chainName(this.timeMs, `${++this.#chainsCount}`.padStart(8, "0"));
    this.#chainStart = this.#archived = this.point;
    this.full();
    return this.chain;
  }

  full(): Manifest {
    const { chain, clusterId, index, revision } = this;
    const manifest: Manifest = {
      ...this.point,
      chain,
      ...(this.peerOffsetsMs.length > 0 && { peerOffsetsMs: this.peerOffsetsMs }),
      chainStart: this.#chainStart,
      chainsAhead: this.chainsAhead,
      clusterId,
      memberId: "1",
      term: 1,
      anchor: null,
      retentionMs: this.retentionMs,
      recipients: [],
      state: {
        revision,
        compactRevision: 0,
        hashKv: 0,
        leasesSha256: "",
        authRevision: 0,
        v2Index: 0,
        v2Sha256: "",
      },
      keysCount: 0,
      databaseBytes: 0,
      db: EMPTY,
      v2: EMPTY,
    };
    const { objects } = this.destination;
    if (objects.has(manifestName(chain, index))) return manifest;
    objects.set(fullDataName(manifest, "db"), Buffer.alloc(0));
    objects.set(fullDataName(manifest, "v2"), Buffer.alloc(0));
    objects.set(manifestName(chain, index), encodeMetadata(manifest));
    this.#fullIndex = index;
    return manifest;
  }

  /** Applies puts, and archives everything since the last segment. */
  segment(count: number, hours: number): string {
    this.write(count, hours);
    const { chain, clusterId, index, revision, timeMs } = this;
    const header: SegmentHeader = {
      chain,
      clusterId,
      first: this.#archived.index + 1,
      last: index,
      lastTerm: 1,
      revisions: [this.#archived.revision, revision],
      timeMs,
      marks: [[index, revision, timeMs, this.clockEpoch, ...this.peerOffsetsMs]],
      archiveClockMs: this.archiveClockMs,
      anchor: null,
      fullIndex: this.#fullIndex,
      applySettings: { minLeaseTtlSeconds: 2, maxLearners: 1 },
      isEncrypted: false,
      body: EMPTY,
    };
    const name = segmentName(chain, header.first, index);
    this.destination.objects.set(name, encodeMetadata(header));
    this.#archived = this.point;
    return name;
  }
}
