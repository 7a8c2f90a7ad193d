/**
 * Encodes a response's `header` field (number 1) as bytes to prepend to the response body. The
 * cluster and member IDs never change and are encoded once. The headers of recent revisions are
 * cached, because each watcher gets a response for each revision of an event-loop iteration.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { bigintSize, int64Size, Writer } from "@kvorum/proto";

const HEADER_TAG = 0x0a;
const REVISION_TAG = 0x18;
const TERM_TAG = 0x20;
const CACHED_REVISIONS = 256;

const emptySlot = () => ({ revision: -1, term: -1, bytes: EMPTY_BYTES });

export class ResponseHeaders {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly #ids: Uint8Array;
  /**
   * The header of the highest revision. Most headers are never needed after the next one, and would
   * stay in `#older` long enough for the garbage collector to promote them.
   */
  readonly #latest = emptySlot();
  /** Indexed by the revision modulo the length. */
  readonly #older = Array.from({ length: CACHED_REVISIONS }, emptySlot);

  constructor(ids: { clusterId: bigint; memberId: bigint }) {
    this.clusterId = ids.clusterId;
    this.memberId = ids.memberId;
    const writer = new Writer(2 + bigintSize(ids.clusterId) + bigintSize(ids.memberId));
    writer.byte(0x08);
    writer.bigInt(ids.clusterId);
    writer.byte(0x10);
    writer.bigInt(ids.memberId);
    this.#ids = writer.finish();
  }

  /**
   * Returns the encoded header field, omitting a revision of 0. The bytes stay valid indefinitely
   * and must not be modified.
   */
  field(revision: number, term: number): Uint8Array {
    const cached =
      revision >= this.#latest.revision
        ? this.#latest
        : this.#older[revision & (CACHED_REVISIONS - 1)]!;
    if (revision === cached.revision && term === cached.term) return cached.bytes;
    const revisionSize = revision === 0 ? 0 : 1 + int64Size(revision);
    const termSize = term === 0 ? 0 : 1 + int64Size(term);
    const length = this.#ids.length + revisionSize + termSize;
    const writer = new Writer(2 + length);
    writer.byte(HEADER_TAG);
    writer.byte(length); // Two ids, a revision and a term take at most 44 bytes.
    writer.buffer.set(this.#ids, writer.position);
    writer.position += this.#ids.length;
    if (revision !== 0) {
      writer.byte(REVISION_TAG);
      writer.int64(revision);
    }
    if (term !== 0) {
      writer.byte(TERM_TAG);
      writer.int64(term);
    }
    cached.revision = revision;
    cached.term = term;
    cached.bytes = writer.finish();
    return cached.bytes;
  }
}
