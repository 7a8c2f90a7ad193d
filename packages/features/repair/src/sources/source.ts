import type { Examination, StoreRecords } from "@kvorum/offline";
import { raftpb } from "@kvorum/proto";
import type { LogSurvey, SnapshotMarker } from "@kvorum/storage";
import { withoutComparisons } from "../history/guard-guesser.ts";
import type { RevisionGap } from "../history/revisions.ts";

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
  /** The revisions that may lack records. */
  readonly gaps?: readonly RevisionGap[];
  /** The losses outside the keys that a summary must not omit. */
  readonly otherLosses?: readonly string[];
  /** Set if the log ends before `index`, so that it cannot show whether the last writes are there. */
  readonly isEndUnchecked?: boolean;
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
  /** The comparisons that are removed from the entries, because they are assumed to hold. */
  readonly assumed?: ReadonlyMap<number, readonly number[]>;
  /** Set if the result is known to have no v2 keys. */
  readonly lacksV2Keys?: boolean;
  /** Set if the state holds the v2 keys even if it replaces a Go member's database. */
  readonly hasV2Store?: boolean;
  /** Runs `body` with the records of the state at `index`. */
  read<Result>(body: (records: StoreRecords) => Promise<Result>): Promise<Result>;
  /** Creates the store in a member/snap directory. */
  write(directory: string): Promise<void>;
}

/** Yields the entries that a repair applies to the source. */
export function* entriesOf(source: Source, log: LogSurvey): Generator<raftpb.Entry, void> {
  for (const entry of log.entries(source.index + 1, source.reach.index)) {
    yield source.skipped?.has(entry.Index)
      ? { ...entry, Type: raftpb.EntryType.EntryNormal, Data: null }
      : withoutComparisons(entry, source.assumed?.get(entry.Index) ?? []);
  }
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
