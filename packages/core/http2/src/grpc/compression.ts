/**
 * Interface to gzip, the only supported gRPC compression. It is injected so that the core does not
 * depend on zlib.
 */
export interface Gzip {
  /**
   * Returns the decompressed bytes, or null if they would exceed `maxBytes`. Never allocates more
   * than `maxBytes`. Throws if the input is not gzip.
   */
  inflate(bytes: Uint8Array, maxBytes: number): Uint8Array | null;
  deflate(bytes: Uint8Array): Uint8Array;
}
