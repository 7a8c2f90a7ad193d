/**
 * The digests of the most recent revisions. A digest is the sum of the checksums of the records that
 * are live at a revision (`KeyIndex.digest`). It does not depend on compactions, so members can compare
 * it at any recent revision without reading their stores. docs/spec/apply.md 6.4.
 */

import { RequestError } from "@kvorum/proto";

/** Several seconds of writes at the highest rate, in 1 MiB. It must be a power of two. */
export const KEPT_DIGESTS = 1 << 18;

export class RecentDigests {
  readonly #ring = new Int32Array(KEPT_DIGESTS);
  #firstRevision = 1;
  #lastRevision = 1;

  /** Discards all digests, and starts with that of a loaded store. */
  reset(revision: number, digest: number): void {
    this.#firstRevision = revision;
    this.add(revision, digest);
  }

  /** Records the digest of the next revision. */
  add(revision: number, digest: number): void {
    this.#lastRevision = revision;
    this.#ring[revision & (KEPT_DIGESTS - 1)] = digest;
  }

  /** @throws RequestError FutureRev, or Compacted if the digest is no longer known. */
  at(revision: number): number {
    if (revision > this.#lastRevision) throw new RequestError("FutureRev");
    if (revision < this.#firstRevision || revision <= this.#lastRevision - KEPT_DIGESTS) {
      throw new RequestError("Compacted");
    }
    return this.#ring[revision & (KEPT_DIGESTS - 1)]! >>> 0;
  }
}
