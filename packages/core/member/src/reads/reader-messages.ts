/**
 * Messages between the main thread and a reader thread.
 *
 * The reader writes chunks to numbered shared buffers, which the main thread allocates and pools.
 * Transferring a new buffer for each chunk would cost more than reading the records.
 */

import type { RecordBatch } from "@kvorum/store";

export interface FetchMessage {
  readonly kind: "fetch";
  /** The path of the store's file. The file is not renamed until the reader has responded. */
  readonly path: string;
  readonly batch: RecordBatch;
  /** The numbers of the buffers to fill. If empty, the records are only measured. */
  readonly buffers: readonly number[];
  /** Buffers that have not been sent to the reader before, ordered by buffer number. */
  readonly newBuffers: readonly SharedArrayBuffer[];
}

/** `reset` closes the store's file. */
export type ToReader = FetchMessage | { readonly kind: "reset" | "stop" };

/** The response to a fetch. Responses arrive in the order of the requests. */
export interface FetchedMessage {
  readonly kind: "fetched";
  rows: number;
  length: number;
  /**
   * One chunk for each buffer used. A record that does not fit into a buffer is sent as
   * `oversized`.
   */
  readonly chunks: { rows: number; length: number; oversized: Uint8Array | null }[];
  error?: string;
}

export type FromReader = FetchedMessage | { readonly kind: "ready" };
