/**
 * Detects a database's schema version and migrates it one minor version at a time. Schemas 3.5 to
 * 3.7 differ only in the version record. docs/spec/etcdutl.md 6.
 */

import {
  bytesToUtf8,
  compareVersions,
  formatVersion,
  type MinorVersion,
  parseVersion,
  utf8ToBytes,
} from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import type { Backend } from "@kvorum/store";
import { Release } from "../hand-back/release.ts";

export const OLDEST_SCHEMA: MinorVersion = { major: 3, minor: 5 };
const NEWEST_SCHEMA: MinorVersion = { major: 3, minor: 7 };
/** The first schema that stores its version in the database. */
const FIRST_NAMED_SCHEMA: MinorVersion = { major: 3, minor: 6 };
const STORAGE_VERSION = utf8ToBytes("storageVersion");

/** The database cannot be migrated. The messages match etcd's. */
export class MigrationError extends Error {
  override readonly name = "MigrationError";
}

type Content = Pick<Backend, "get" | "put" | "delete">;

/**
 * Detects the schema version. As in etcd, an unparsable version record is treated as missing.
 * @throws MigrationError if the version cannot be detected.
 */
export function schemaVersion(content: Content): MinorVersion {
  const stored = content.get("meta", STORAGE_VERSION);
  const version = stored === undefined ? null : parseVersion(bytesToUtf8(stored));
  if (version !== null) return version;
  for (const [key, what] of [
    ["confState", "confstate"],
    ["term", "term"],
  ] as const) {
    if (content.get("meta", utf8ToBytes(key)) === undefined) {
      throw new MigrationError(`cannot detect storage schema version: missing ${what} information`);
    }
  }
  return OLDEST_SCHEMA;
}

/**
 * Returns the versions to step through, ending with the target.
 * @throws MigrationError
 */
export function planMigration(
  current: MinorVersion,
  target: MinorVersion,
): readonly MinorVersion[] {
  const rejection = (reason: string): MigrationError =>
    new MigrationError(`cannot create migration plan: ${reason}`);
  const { major } = target;
  if (major !== current.major) throw rejection("changing major storage version is not supported");
  const direction = Math.sign(compareVersions(target, current));
  const later = direction > 0 ? target : current;
  if (compareVersions(later, NEWEST_SCHEMA) > 0) {
    throw rejection(`version "${formatVersion(later)}" is not supported`);
  }
  const steps: MinorVersion[] = [];
  for (let { minor } = current; minor !== target.minor;) {
    minor += direction;
    steps.push({ major, minor });
  }
  return steps;
}

/** @throws MigrationError if the log has entries that the target cannot apply. */
export function checkLog(entries: readonly raftpb.Entry[], targetMinor: number): void {
  const target = Release.parse(`3.${targetMinor}`)!;
  let needed = targetMinor;
  for (const entry of entries) {
    if (target.rejection(entry) === null) continue;
    // Report the entry only if a later release can apply it. If no release can, the entry is not
    // considered to come from a newer release.
    for (let minor = targetMinor + 1; minor <= NEWEST_SCHEMA.minor; minor++) {
      if (Release.parse(`3.${minor}`)!.rejection(entry) !== null) continue;
      needed = Math.max(needed, minor);
      break;
    }
  }
  if (needed === targetMinor) return;
  throw new MigrationError(
    "cannot downgrade storage, WAL contains newer entries, as the target version " +
      `(3.${targetMinor}.0) is lower than the version (3.${needed}.0) detected from WAL logs`,
  );
}

/** Writes the version record, or deletes it for 3.5, which has none. */
export function setSchemaVersion(content: Content, version: MinorVersion): void {
  if (isNamed(version)) content.put("meta", STORAGE_VERSION, utf8ToBytes(formatVersion(version)));
  else content.delete("meta", STORAGE_VERSION);
}

/** The format of the log field `storage-version`. */
export function schemaVersionText(version: MinorVersion): string {
  return `${version.major}.${version.minor}`;
}

function isNamed(version: MinorVersion): boolean {
  return compareVersions(version, FIRST_NAMED_SCHEMA) >= 0;
}
