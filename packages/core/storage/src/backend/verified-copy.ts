/** Verifies a copy of the store while it is being sent, so that the receiver need not wait for that. */

import { VERIFY_SLICE_BYTES } from "../limits.ts";
import type { StoreCopy } from "./backend-port.ts";
import { verifyLmdbFile } from "./lmdb-verifier.ts";

/**
 * Returns a copy whose `read` also verifies a proportional part of the pages and records. The last
 * byte is returned only after all of them have passed, so a corrupt copy is never sent completely.
 * @param path - the file that a CorruptionError names.
 */
export function verifiedCopy(copy: StoreCopy, path: string): StoreCopy {
  const { sizeBytes, read } = copy;
  const slices = verifyLmdbFile({ path, sizeBytes: () => sizeBytes, read }, "records");
  let verifiedBytes = 0;
  /** A generator that has thrown reports that it is done, so other readers need the error. */
  let failure: { readonly error: unknown } | null = null;
  return {
    ...copy,
    read: (offset, length, buffer) => {
      if (failure !== null) throw failure.error;
      const dueBytes = offset + length < sizeBytes ? offset + length : Number.POSITIVE_INFINITY;
      try {
        while (verifiedBytes < dueBytes && !slices.next().done) verifiedBytes += VERIFY_SLICE_BYTES;
      } catch (error) {
        failure = { error };
        throw error;
      }
      return read(offset, length, buffer);
    },
  };
}
