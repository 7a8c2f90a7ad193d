/** The calls between a member, its archiver process and the archiver's job processes. */

import type {
  ApplySettings,
  ChainSummary,
  Damage,
  FullSummary,
  Location,
  Manifest,
  Point,
  PointSummary,
  S3Settings,
} from "@kvorum/archive";
import type { KeyspaceImage } from "@kvorum/store";
import type { Verification } from "../verify/verify.ts";

export interface BackupSettings {
  readonly location: Location;
  readonly s3: S3Settings;
  readonly segmentIntervalMs: number;
  readonly fullIntervalMs: number;
  readonly retentionMs: number;
  readonly keepDaily: number;
  /** 0 disables automatic verification. */
  readonly verifyIntervalMs: number;
  readonly recipients: readonly string[];
  /** Empty if the member has no private key. */
  readonly identityFile: string;
}

export interface MemberFacts {
  /** In hexadecimal, like `memberId`. */
  readonly clusterId: string;
  readonly memberId: string;
  readonly applySettings: ApplySettings;
  readonly walDirectory: string;
  readonly snapDirectory: string;
  /** The archiver creates and removes this directory. */
  readonly workDirectory: string;
}

/** A time mark: the member's applied index, term and revision at a point in time. */
export interface Mark extends Point {
  readonly term: number;
  readonly clockEpoch: number;
}

/** A snapshot in the work directory. */
export interface Spooled {
  readonly position: Omit<Mark, "revision">;
  /** The output of `snapshot save`, and the v2 store. */
  readonly paths: { readonly db: string; readonly v2: string };
}

export interface FullUpload {
  readonly paths: Spooled["paths"];
  /** Null for the first snapshot of a chain. */
  readonly chainStart: Point | null;
  readonly fields: Omit<
    Manifest,
    "chainStart" | "revision" | "state" | "keysCount" | "databaseBytes" | "db" | "v2"
  >;
}

export type UploadResult =
  /** `full` may be a snapshot of the same index that was already there. */
  | { readonly kind: "stored"; readonly full: Manifest }
  /** The snapshot's name is taken by damaged objects, or else by unreadable or incomplete ones. */
  | { readonly kind: "damaged" | "blocked"; readonly reason: string; readonly damage?: Damage };

export const OPERATIONS = [
  "segment",
  "full",
  "verify",
  "retention",
  "listing",
  "gap",
  "damage",
] as const;
export type Operation = (typeof OPERATIONS)[number];

export interface ArchiverStatus {
  /** Null until the archiver has resumed a chain or completed the first snapshot of a new one. */
  readonly chain: string | null;
  /** The newest state in the archive. */
  readonly archived: PointSummary | null;
  /**
   * The first log entry that a writer needs in order to continue the chain. Null while earlier
   * entries may still have to be archived.
   */
  readonly neededIndex: number | null;
  readonly lastFull: FullSummary | null;
  /** The last verification that found no problem. */
  readonly lastVerified: { readonly time: string; readonly depth: "replay" | "checksums" } | null;
  readonly activity: "full" | "verify" | "retention" | null;
  /** Describes the newest periods that cannot be restored, and that the writer's log lacks too. */
  readonly holes: readonly string[];
  /** Describes some objects that the destination denies access to. Absent if there are none. */
  readonly unreadable?: readonly string[];
  /** The error of each operation whose last attempt failed. `damage` lasts until it is repaired. */
  readonly errors: { readonly [operation in Operation]?: string };
}

export type LogFields = Readonly<Record<string, string | number>>;

/** The methods that the archiver can call on the member. Returned marks are in its synced WAL. */
export interface MemberCalls {
  /** Returns the member's current state and records it as the newest mark. */
  currentMark(): Promise<Mark>;
  /** Returns the state with the current time, or null if the member may be out of date. */
  confirm(): Point | null;
  /** The end of the archive when `neededIndex` was last reported; index 0 if it never was. */
  settled(): Settled;
  /** Returns up to `count` marks at or after `index`, oldest first. */
  marksFrom(index: number, count: number): Promise<readonly Mark[]>;
  /** Waits until the member has applied all committed entries, and returns its state. */
  catchUp(): Promise<Mark>;
  /** Opens a snapshot, replacing any snapshot that is already open. */
  openSnapshot(): Promise<{
    readonly position: Spooled["position"];
    readonly sizeBytes: number;
    readonly v2: Omit<KeyspaceImage, "nodes">;
  }>;
  /** Returns the next bytes of the database, or an empty array at the end. */
  readSnapshot(maxBytes: number): Promise<Uint8Array>;
  /** Returns the next nodes of the v2 store, or an empty array at the end. */
  readV2Nodes(): KeyspaceImage["nodes"];
  closeSnapshot(): void;
  setStatus(status: ArchiverStatus): void;
  logInfo(message: string, fields: LogFields): void;
  countFailure(operation: Operation, message: string): void;
  /** Stops this member's backups, and kills the archiver. */
  assertionFailed(message: string): Promise<void>;
}

/** The methods that the member can call on the archiver. */
export interface ArchiverCalls {
  /** Validates the settings without accessing the archive. */
  configure(settings: BackupSettings): Promise<void>;
  attach(member: MemberFacts): Promise<void>;
  /** Archives the entries applied so far, and starts the background work that is due. */
  sync(): Promise<void>;
  /** At shutdown, archives the entries applied so far, even on a standby or without a quorum. */
  flush(): Promise<void>;
  /** After `flush`, fills the holes before the current chain, unless that is `settledChain`. */
  backfillAtShutdown(settledChain: string | null): Promise<void>;
  /** On a standby, fills the archive's holes from this member's log. */
  backfill(): Promise<void>;
  /** Closes the chain because another member has become the writer. */
  release(): Promise<void>;
  /** Archives the entries applied so far, and takes a full snapshot. */
  backUpNow(isWriter: boolean): Promise<FullSummary & { readonly chain: string }>;
  list(): Promise<ChainSummary[]>;
}

/** The methods that the archiver can call on a job process. */
export interface JobCalls {
  full(settings: BackupSettings, member: MemberFacts, upload: FullUpload): Promise<UploadResult>;
  /** Verifies the two newest full snapshots, and the log from the older one to the chain's end. */
  verify(settings: BackupSettings, member: MemberFacts, chain: string): Promise<Verification>;
  verifyReplacement(
    settings: BackupSettings,
    member: MemberFacts,
    full: Manifest,
  ): Promise<Damage | null>;
}

/** The index up to which a member has released its log, and the chain that held that index. */
export interface Settled {
  readonly index: number;
  readonly chain: string | null;
}
