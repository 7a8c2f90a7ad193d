/**
 * Remembers the signatures of accepted chains, so that a client's next connection needs no public
 * key operation to verify them. Whether a signature is valid depends on neither the time nor the
 * trusted CAs, so entries never become stale. Every other check of a chain is repeated.
 */

import { createHash } from "node:crypto";
import { BoundedMap } from "@kvorum/base";
import type { Certificate } from "./certificate.ts";

/** About 0.7 MB. Beyond it, the least recently used signature is evicted. */
export const MAX_VERIFIED_SIGNATURES = 4096;

export class VerifiedSignatures {
  readonly #digests = new BoundedMap<string, true>({ maxCount: MAX_VERIFIED_SIGNATURES });

  has(certificate: Certificate, issuer: Certificate): boolean {
    return this.#digests.has(digestOf(certificate, issuer));
  }

  /** @param path - an accepted path from a leaf to a trust anchor. */
  addPath(path: readonly Certificate[]): void {
    for (let index = 1; index < path.length; index++) {
      this.#digests.set(digestOf(path[index - 1]!, path[index]!), true);
    }
  }
}

/** DER encodes the key's length, so the concatenation is unambiguous. */
function digestOf(certificate: Certificate, issuer: Certificate): string {
  return createHash("sha256").update(issuer.publicKey.raw).update(certificate.raw).digest("base64");
}
