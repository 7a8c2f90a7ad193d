/** Helpers for tests that inspect LMDB files. */

import { FREE_LIST_OFFSET } from "../backend/lmdb-format.ts";
import {
  type PageAccounts,
  type VerificationLevel,
  verifyLmdbFile,
} from "../backend/lmdb-verifier.ts";
import { NodeFileSystem } from "../node-file-system.ts";

/** The page size of an LMDB file, which depends on the host that created it. */
export function pageBytesOf(content: Buffer): number {
  return content.readUInt32LE(FREE_LIST_OFFSET);
}

/** @throws CorruptionError */
export function verifyFile(path: string, level: VerificationLevel): PageAccounts {
  const file = new NodeFileSystem().open(path, "read");
  try {
    const verification = verifyLmdbFile(file, level);
    for (;;) {
      const step = verification.next();
      if (step.done === true) return step.value;
    }
  } finally {
    file.close();
  }
}
