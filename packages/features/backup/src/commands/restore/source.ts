/** The interface between a restore and the archive or snapshot file that it reads. */

import type { restore } from "@kvorum/offline";
import type { Member, Store } from "@kvorum/store";
import type { Correction } from "./correction.ts";

/**
 * The safety margin for the revision bump. It exceeds the number of revisions that the old cluster
 * could have created after its last backup.
 */
export const REVISION_MARGIN = 1_000_000_000;

export interface SourceState {
  readonly store: Store;
  readonly database: Parameters<typeof restore>[0];
  readonly sizeInUseBytes: number;
}

export interface Source {
  readonly kind: "archive" | "snapshot";
  /** The lines of the plan that describe the source. */
  readonly description: readonly string[];
  /** The fields of the JSON output that describe the source. */
  readonly fields: object;
  /** The fields of a dry run's JSON output that describe the selected state. */
  readonly selection: object;
  /** The revision to which the restored state is raised by default. */
  readonly newRevision: number;
  /** The ID of the cluster that wrote the source. */
  readonly clusterId: bigint;
  /** Whether `newestMembers` may include members that the cluster no longer had. */
  readonly mayListStaleMembers?: boolean;
  /** Whether the source has no v2 data, possibly because its writer omitted it. */
  readonly lacksV2Data?: boolean;
  /** The members of the source's newest state, which may be later than the restored one. */
  newestMembers(): Promise<readonly Member[]>;
  /** The selected state. It is valid until the next call of `state` or `findCorrections`. */
  state(corrections?: readonly Correction[]): Promise<SourceState>;
  /**
   * Finds the revocations and handovers after the selected state.
   * @param clusterIdWith - returns the ID of the cluster that the given corrections would produce.
   */
  findCorrections?(
    clusterIdWith: (corrections: readonly Correction[]) => bigint,
  ): Promise<readonly Correction[]>;
  /** Finds the corruption that would stop the restore. Returns false if only checksums were verified. */
  rehearse(): Promise<boolean>;
  /** The lines that say how to restore the other members to the same state. */
  repetition(index: number, revisionFlag: string): string[];
}
