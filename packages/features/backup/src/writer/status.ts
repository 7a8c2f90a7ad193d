/** The backup status that a member reports to other members, `kvorum backup` and the console. */

import type { FullSummary } from "@kvorum/archive/settings";
import type { ArchiverStatus } from "./protocol.ts";

/** The gRPC methods that a member serves if it takes backups. */
export const ADMIN_CALLS = {
  status: "/kvorum.Backup/Status",
  list: "/kvorum.Backup/List",
  now: "/kvorum.Backup/Now",
} as const;

export interface MemberBackupStatus extends ArchiverStatus {
  readonly destination: string;
  /** The origin of the S3 service. Empty for AWS and for a directory. */
  readonly endpoint: string;
  readonly role: "writer" | "standby";
  /**
   * True if the member is in contact with the leader and, if it is the writer, is also making
   * progress.
   */
  readonly healthy: boolean;
  /** Why the member makes no progress. An operation that hangs has no entry in `errors` yet. */
  readonly stall?: string;
  /** Set while the writer is late with a segment, even if it is still healthy. */
  readonly delay?: string;
  /** The age of the oldest applied entry that is not archived. */
  readonly lagSeconds: number;
}

export interface ClusterBackupStatus {
  readonly members: readonly {
    /** In hexadecimal. */
    readonly id: string;
    readonly name: string;
    readonly reachable: boolean;
    /** Null if the member is unreachable or takes no backups. */
    readonly backup: MemberBackupStatus | null;
  }[];
}

export type NewFull = FullSummary & { readonly chain: string };

export type BackupState = "ok" | "starting" | "failing" | "damaged";

/** A writer is `ok` only if its chain exists and none of its checks has found a problem. */
export function stateOf({ role, healthy, chain, errors }: MemberBackupStatus): BackupState {
  if (errors.damage !== undefined) return "damaged";
  if (!healthy || Object.keys(errors).length > 0) return "failing";
  return role === "writer" && chain === null ? "starting" : "ok";
}
