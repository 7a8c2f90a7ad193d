/**
 * `@kvorum/backup/control`: the API that a member needs to run an archiver. Importing it does not
 * load the store.
 */

export type { ChainSummary, FullSummary, PointSummary } from "./archive/summary.ts";
export {
  endpointOrigin,
  type Location,
  parseLocation,
  type S3Settings,
} from "./destination/location.ts";
export { messageOf } from "./errors.ts";
export { type BackupProcess, startProcess } from "./writer/child-process.ts";
export type {
  ArchiverCalls,
  ArchiverStatus,
  BackupSettings,
  Mark,
  MemberCalls,
  MemberFacts,
  Operation,
} from "./writer/protocol.ts";
export {
  ADMIN_CALLS,
  type ClusterBackupStatus,
  type MemberBackupStatus,
  type NewFull,
} from "./writer/status.ts";
