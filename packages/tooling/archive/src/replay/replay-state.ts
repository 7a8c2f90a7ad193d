/** The interface between a replay and the store that it fills. `OfflineStore` implements it. */

import type { CommittedEntry } from "@kvorum/store";
import type { Archive } from "../archive/archive.ts";
import type { ApplySettings, Manifest, StateDigest } from "../format/metadata.ts";

export interface ReplayState {
  /** The snapshot from which the state was loaded. */
  readonly full: Manifest;
  readonly index: number;
  readonly revision: number;
  /** Applies entries until `isDone` returns true. Skips entries that are already applied. */
  apply(
    entries: readonly CommittedEntry[],
    settings: ApplySettings,
    isDone: () => boolean,
  ): Promise<void>;
  digest(): StateDigest;
  /** Prepares the state for a new cluster. */
  finish(): Promise<void>;
  close(): Promise<void>;
}

export interface LoadOptions {
  readonly archive: Archive;
  readonly full: Manifest;
  /** The apply settings of the first segment. Passing them avoids reopening the store. */
  readonly settings: ApplySettings | null;
  readonly workDirectory: string;
  /** Whether a running member uses the work directory's disk. */
  readonly sharesDisk?: boolean;
  readonly onBytes: (count: number) => void;
}

/** Rejects with an ObjectError if a file of the snapshot is missing or corrupt. */
export type LoadState<State extends ReplayState = ReplayState> = (
  options: LoadOptions,
) => Promise<State>;

/** Returns a description of each field that differs. */
export function differences(actual: StateDigest, expected: StateDigest): string[] {
  return (Object.keys(actual) as (keyof StateDigest)[])
    .filter((name) => actual[name] !== expected[name])
    .map((name) => `${name} is ${actual[name]} instead of ${expected[name]}`);
}
