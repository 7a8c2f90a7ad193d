import type { Examination, StoreRecords } from "@kvorum/offline";
import type { SnapshotMarker } from "@kvorum/storage";

/** What a plan needs to know about a state from which a repair can start. */
export interface SourceFacts {
  readonly kind: "store" | "log" | "backup" | "readable-records";
  /** An instruction, such as "Keep the store". */
  readonly summary: string;
  readonly index: number;
  /** The last entry of the log that can be applied to it. */
  readonly reach: SnapshotMarker;
  /** What is missing or uncertain in the state itself. */
  readonly losses: readonly string[];
  /** If set, the source must not be used yet. The text names the flag that accepts it. */
  readonly needsConsent?: string | undefined;
  /** Set if the history is not proved complete up to `reach`, or its revision is already known. */
  readonly proved?: Proved;
  /** The keys that entries whose result is unknown could have changed. */
  readonly uncertainKeys?: readonly string[];
  /** What the repair cannot verify. */
  readonly caveats?: readonly string[];
}

/** The end of the history that is proved complete. One of its figures can be unknown. */
export interface Proved {
  readonly index: number | null;
  readonly revision: number | null;
}

export interface Source extends SourceFacts {
  /** The entries up to `reach` that are replaced with empty ones. */
  readonly skipped?: ReadonlySet<number>;
  /** Set if the state holds the v2 keys even if it replaces a Go member's database. */
  readonly hasV2Store?: boolean;
  /** Runs `body` with the records of the state at `index`. */
  read<Result>(body: (records: StoreRecords) => Promise<Result>): Promise<Result>;
  /** Creates the store in a member/snap directory. */
  write(directory: string): Promise<void>;
}

export function mayLoseWrites({ highest, log }: Examination, { reach }: SourceFacts): boolean {
  return (
    highest.index > reach.index ||
    log.highest.index < reach.index ||
    log.corruptions().needed.length > 0
  );
}

/** The readable records are a source only if they hold more than the intact ones. */
export function isFurther(a: SourceFacts, b: SourceFacts): boolean {
  const { index } = b.reach;
  return a.reach.index > index || (a.kind === "readable-records" && b.needsConsent === undefined);
}

/** Returns the source that keeps most. A tie selects the first one. */
export function bestSource<Facts extends SourceFacts>(sources: readonly Facts[]): Facts | null {
  return sources.reduce<Facts | null>(
    (best, source) => (best === null || isFurther(source, best) ? source : best),
    null,
  );
}
