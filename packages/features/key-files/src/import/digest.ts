/** The value of `--source-digest`. */

import { createHash, scryptSync } from "node:crypto";
import type { ImportedEntry } from "@kvorum/key-formats/import-file";

const DIGEST_BYTES = 12;

/**
 * A plan prints the digest into CI logs, together with the keys and the sizes of their values. It is
 * therefore a password hash, so that testing a guessed value is expensive. The keys are its salt.
 */
export function digestOf(entries: readonly ImportedEntry[], skipped: readonly string[]): string {
  const content = createHash("sha256").update(JSON.stringify(skipped));
  const salt = createHash("sha256");
  for (const { key, value, hadLease, flags } of entries) {
    content.update(JSON.stringify([key, value, hadLease, flags]));
    salt.update(JSON.stringify(key));
  }
  return scryptSync(content.digest(), salt.digest(), DIGEST_BYTES).toString("hex");
}
