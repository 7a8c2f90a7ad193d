/**
 * A README for operators whose runbook tries to copy `member/snap/db`, a file that Kvorum does not
 * create.
 */

import { join } from "node:path";
import { isOutOfSpace } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";
import { writeUnsynced } from "../small-files.ts";

const README_FILE = "db.README";

const README = `This member is run by Kvorum, which keeps its data in kvorum.mdb instead of db.

To back up a running member:  etcdctl snapshot save backup.db
To back up a stopped member:  cp kvorum.mdb backup.db
To restore either backup:     etcdutl snapshot restore backup.db (the copy needs --skip-hash-check)
To get a db for Go etcd:      etcdutl hand-back --data-dir DIR --output-dir NEW

db.imported, if present, is the state before the migration from Go etcd. It is not updated.
`;

/**
 * Writes the README into member/snap if it does not exist yet. Does nothing if the disk is full.
 */
export function writeStoreReadme(fileSystem: FileSystem, directory: string): void {
  const path = join(directory, README_FILE);
  if (fileSystem.status(path)?.sizeBytes === README.length) return;
  try {
    writeUnsynced(fileSystem, path, README);
  } catch (error) {
    // A member must be able to start on a full disk. The next startup tries again.
    if (!isOutOfSpace(error)) throw error;
  }
}
