/** Operations on snapshots and on the data directories of stopped members. */

export { type DatabaseFile, lastRevision, openDatabaseFile } from "./database/database-file.ts";
export { type FileLock, lockDatabase } from "./database/file-lock.ts";
export { ownerOf } from "./database/file-owner.ts";
export { checkStateWithoutKeys, hashKeys, loadState } from "./database/load-state.ts";
export {
  databasePath,
  type MemberDatabase,
  openMemberDatabase,
  walDirectoryOf,
} from "./database/member-database.ts";
export { publish } from "./database/publish.ts";
export { wrapExpectedError } from "./expected-errors.ts";
export { handBack } from "./hand-back/hand-back.ts";
export { lowerVersions } from "./hand-back/lower-versions.ts";
export { parseRelease } from "./hand-back/parse-release.ts";
export { Release } from "./hand-back/release.ts";
export {
  checkLog,
  MigrationError,
  OLDEST_SCHEMA,
  planMigration,
  schemaVersion,
  schemaVersionText,
  setSchemaVersion,
} from "./migrate/schema.ts";
export { newCluster } from "./restore/new-cluster.ts";
export { leaveMark, RESTORE_LOCK, restore } from "./restore/restore.ts";
export { RestoreError } from "./restore/restore-error.ts";
export { type RestoreTarget, readRestoreTarget } from "./restore/restore-target.ts";
export { verifySnapshotChecksum } from "./restore/snapshot-checksum.ts";
export { type Examination, examine } from "./stopped/examination.ts";
export type { ExaminedStore, RunWork } from "./stopped/examined-store.ts";
export { type GoDatabase, verifyGoDatabase } from "./stopped/go-database.ts";
export type { GoFault, GoFindings } from "./stopped/go-examination.ts";
export type { KnownMembers } from "./stopped/known-members.ts";
export { ownerOfDatabase } from "./stopped/later-writes.ts";
export {
  canChangeKeys,
  digestOf,
  type Effect,
  END_OF_KEYS,
  effectOf,
  guardOf,
  isSingleKey,
  isWrite,
  singleKey,
  type Write,
} from "./stopped/log-writes.ts";
export { RunningMemberError, StoppedFiles } from "./stopped/stopped-files.ts";
export {
  type LoadedBucket,
  loadBucket,
  readStoreFacts,
  type StoreFacts,
  type StoreRecords,
} from "./stopped/store-facts.ts";
