/** Determines which entries of a corrupt WAL can be applied, without holding them in memory. */

import { CorruptionError } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { copyOf, LogChecks, type SnapshotMarker } from "../wal/log-reader.ts";
import { listSegments } from "../wal/segment-name.ts";
import { Wal } from "../wal/wal.ts";
import { type LogFiles, readLogItems } from "./log-items.ts";

/** Consecutive entries of one term that no later record has replaced. */
interface Run {
  readonly first: number;
  last: number;
  readonly term: number;
  /** The number of entry records before the run. */
  readonly position: number;
}

/** The term of the entries that add the initial members. No leader has this term. */
const BOOTSTRAP_TERM = 1;

export class LogSurvey {
  /** The membership changes, including those that cannot be applied. */
  readonly confChanges: raftpb.Entry[] = [];
  /** False if the store may have had contents before the first entry, as after a restore. */
  startsEmpty = true;
  /** Whether the last record was written only in part. That is not corruption. */
  isTorn = false;
  readonly #files: LogFiles;
  readonly #checks = new LogChecks();
  readonly #runs: Run[] = [];
  readonly #corruptions: { readonly error: CorruptionError; readonly sequence: number }[] = [];
  #snapshots: SnapshotMarker[] = [];
  #last: SnapshotMarker = { index: 0, term: 0 };

  /**
   * Yields the completed fraction after each segment. A missing WAL is surveyed as an empty one.
   * @param visit - receives each readable entry, even if it cannot be applied. It must not retain the data.
   */
  static *read(
    at: Omit<LogFiles, "segments">,
    visit?: (entry: raftpb.Entry) => void,
  ): Generator<number, LogSurvey> {
    const segments = Wal.exists(at) ? listSegments(at.fileSystem, at.directory) : [];
    const survey = new LogSurvey({ ...at, segments });
    yield* survey.#read(visit);
    return survey;
  }

  private constructor(files: LogFiles) {
    this.#files = files;
  }

  get metadata(): Uint8Array | null {
    return this.#checks.identity;
  }

  get hardState(): raftpb.HardState | null {
    return this.#checks.hardState;
  }

  get committedIndex(): number {
    return this.#checks.hardState?.commit ?? 0;
  }

  /** The highest index and term of which the log has any evidence. */
  get highest(): SnapshotMarker {
    const named = (this.#files.segments.at(-1)?.index ?? 0) - 1;
    return {
      index: Math.max(
        this.#last.index,
        this.committedIndex,
        this.#corruptions.length > 0 ? named : 0,
      ),
      term: Math.max(this.#last.term, this.#checks.hardState?.term ?? 0),
    };
  }

  /** The snapshot from which a member would read the log, or null if no such record is readable. */
  get start(): SnapshotMarker | null {
    return this.#snapshots.findLast(({ index }) => index <= this.committedIndex) ?? null;
  }

  /** The corruption in the segments that a startup reads, and in the earlier ones. */
  corruptions(): { needed: CorruptionError[]; obsolete: CorruptionError[] } {
    const { start } = this;
    const { directory, segments } = this.#files;
    const first = segments.findLast(({ index }) => index <= (start?.index ?? -1));
    const needed: CorruptionError[] = [];
    const obsolete: CorruptionError[] = [];
    for (const { error, sequence } of this.#corruptions) {
      (sequence < (first?.sequence ?? 0) ? obsolete : needed).push(error);
    }
    const isComplete =
      start !== null && first !== undefined && this.reach(start).index >= this.highest.index;
    if (needed.length === 0 && !isComplete) {
      const what = segments.length === 0 ? "there is no WAL" : "a part of the WAL is missing";
      needed.push(new CorruptionError(what, { file: directory, offset: -1 }));
    }
    return { needed, obsolete };
  }

  /** Returns the term of an entry, or null if the entry is not readable. */
  termAt(index: number): number | null {
    return this.#runs.find(({ first, last }) => first <= index && index <= last)?.term ?? null;
  }

  /** The ranges of consecutive readable entries, in order. */
  get spans(): { readonly first: number; readonly last: number }[] {
    const spans: { first: number; last: number }[] = [];
    for (const { first, last } of this.#runs) {
      const previous = spans.at(-1);
      if (previous?.last === first - 1) previous.last = last;
      else spans.push({ first, last });
    }
    return spans;
  }

  /** Returns the position to which the log can advance a store that is at `base`. */
  reach(base: SnapshotMarker): SnapshotMarker {
    let { index, term } = base;
    for (const run of this.#runs) {
      if (run.first > index + 1 || run.last <= index || run.term < term) continue;
      index = run.last;
      term = run.term;
    }
    return { index, term };
  }

  /**
   * Reads the entries `first..last` again. All of them must have been readable.
   * @throws CorruptionError if they no longer are.
   */
  *entries(first: number, last: number): Generator<raftpb.Entry, void> {
    if (first > last) return;
    let next = first;
    let position = 0;
    let at = 0;
    for (const item of readLogItems(this.#files, new LogChecks())) {
      if (item.kind !== "entry") continue;
      while (this.#runs[at]!.last < next) at++;
      const run = this.#runs[at]!;
      if (position++ !== run.position + next - run.first) continue;
      if (item.entry.Index !== next) break;
      yield owned(item.entry);
      if (next++ === last) return;
    }
    throw new CorruptionError(`wal: entry ${next} is no longer readable`, {
      file: this.#files.directory,
      offset: -1,
    });
  }

  *#read(visit?: (entry: raftpb.Entry) => void): Generator<number, void> {
    let segmentsCount = 0;
    let position = 0;
    /** The commit index before the corruption, if no entry has been read since then. */
    let committedBeforeGap: number | null = null;
    for (const item of readLogItems(this.#files, this.#checks)) {
      if (item.kind === "segment") yield ++segmentsCount / this.#files.segments.length;
      else if (item.kind === "snapshot") this.#addSnapshot(item.snapshot);
      else if (item.kind === "torn") this.isTorn = true;
      else if (item.kind === "corruption") {
        this.#corruptions.push(item);
        committedBeforeGap ??= this.committedIndex;
        if (this.#last.term <= BOOTSTRAP_TERM) this.startsEmpty = false;
      } else {
        const { entry } = item;
        visit?.(entry);
        this.#last = { index: entry.Index, term: entry.Term };
        if (entry.Type === raftpb.EntryType.EntryConfChange) this.confChanges.push(owned(entry));
        if (item.kind === "stray") continue;
        // In the unreadable records, a new leader may have replaced the uncommitted entries.
        if (committedBeforeGap !== null && entry.Term !== this.#runs.at(-1)?.term)
          this.#truncate(committedBeforeGap);
        committedBeforeGap = null;
        this.#addEntry(entry, position++);
      }
    }
  }

  #addEntry({ Index: index, Term: term }: raftpb.Entry, position: number): void {
    // The member crashed before it installed these snapshots.
    if (index <= (this.#snapshots.at(-1)?.index ?? 0)) {
      this.#snapshots = this.#snapshots.filter((snapshot) => snapshot.index < index);
    }
    this.#truncate(index - 1);
    const run = this.#runs.at(-1);
    const continues =
      run?.term === term && run.last === index - 1 && run.position + index - run.first === position;
    if (continues) run.last = index;
    else this.#runs.push({ first: index, last: index, term, position });
  }

  #addSnapshot({ index, term }: SnapshotMarker): void {
    this.#snapshots.push({ index, term });
    if (term === BOOTSTRAP_TERM) this.startsEmpty = false;
    if ((this.termAt(index) ?? term) === term) return;
    // Another leader's snapshot has replaced the uncommitted entries.
    this.#truncate(Math.min(this.committedIndex, index - 1));
    this.#last = { index: this.committedIndex, term };
  }

  #truncate(lastIndex: number): void {
    while ((this.#runs.at(-1)?.first ?? 0) > lastIndex) this.#runs.pop();
    const run = this.#runs.at(-1);
    if (run !== undefined) run.last = Math.min(run.last, lastIndex);
  }
}

function owned(entry: raftpb.Entry): raftpb.Entry {
  return { ...entry, Data: entry.Data && copyOf(entry.Data) };
}
