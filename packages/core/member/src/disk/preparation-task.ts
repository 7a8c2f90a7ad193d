/** Types and helpers shared by the steps that prepare a data directory (data-preparation.ts). */

import { CorruptionError } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import type { DataDirectory, SnapshotFiles, SnapshotMarker } from "@kvorum/storage";
import {
  decodeSnapshotTree,
  type SnapshotTree,
  type StoredConfState,
  type StoredIndex,
} from "@kvorum/store";
import type { MemberEnvironment, MemberSettings } from "../common/member-options.ts";

export type PreparationSettings = Pick<
  MemberSettings,
  "forceNewCluster" | "maxLearners" | "quotaBackendBytes" | "serverVersion"
>;
export type PreparationEnvironment = Pick<
  MemberEnvironment,
  "fileSystem" | "engine" | "clock" | "timers" | "logger" | "passwordHasher" | "hashSeed"
>;

/** The key index that an import has built, and the applied index of its store. */
export interface ImportedIndex {
  readonly keyIndex: StoredIndex;
  readonly appliedIndex: number;
}

export interface PreparationTask {
  readonly directory: DataDirectory;
  readonly snapshotFiles: SnapshotFiles;
  readonly settings: PreparationSettings;
  readonly environment: PreparationEnvironment;
}

/** Decodes a snapshot file's v2 tree. Returns null if it has no data or no members. */
export function treeOf(
  { snapshotFiles }: PreparationTask,
  file: raftpb.Snapshot,
  marker: SnapshotMarker,
): SnapshotTree | null {
  if (file.data === null || file.data.length === 0) return null;
  let tree: SnapshotTree;
  try {
    tree = decodeSnapshotTree(file.data);
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    throw new CorruptionError(`its membership cannot be read: ${error.message}`, {
      file: snapshotFiles.path(marker),
      offset: -1,
    });
  }
  return tree.members.length === 0 ? null : tree;
}

export function storedConfState({ voters, learners }: raftpb.ConfState): StoredConfState {
  return { voters: [...voters], learners: [...learners] };
}
