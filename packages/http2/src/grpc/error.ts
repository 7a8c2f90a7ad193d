/** The error of a failed client call. */

import type { Metadata } from "./metadata.ts";

export class GrpcError extends Error {
  override readonly name = "GrpcError";
  /** A gRPC status code, never 0. */
  readonly status: number;
  /** The response trailers, if any. */
  readonly metadata: Metadata;
  /**
   * True if the server definitely did not process the request: it was never sent, was refused, or
   * came after the server's GOAWAY. Only then is it unconditionally safe to retry a mutating call.
   */
  readonly isUnprocessed: boolean;

  constructor(
    status: number,
    message: string,
    details: { metadata?: Metadata; isUnprocessed?: boolean; cause?: unknown } = {},
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.status = status;
    this.metadata = details.metadata ?? [];
    this.isUnprocessed = details.isUnprocessed ?? false;
  }
}
