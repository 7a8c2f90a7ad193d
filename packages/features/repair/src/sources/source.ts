import type { SnapshotMarker } from "@kvorum/storage";

/** A state from which a repair can start. The log's later entries are applied to it. */
export interface Source {
  readonly kind: "store" | "log" | "backup" | "readable-records";
  /** An instruction, such as "Keep the store". */
  readonly summary: string;
  readonly index: number;
  /** The last entry that can be applied to it. */
  readonly reach: SnapshotMarker;
  /** What is missing or uncertain in the state itself. */
  readonly losses: readonly string[];
  /** Creates the store in a member/snap directory. */
  write(directory: string): Promise<void>;
}
