/** The error of a failed client call. */

import type { Metadata } from "./metadata.ts";

export class GrpcError extends Error {
  override readonly name = "GrpcError";
  /** A gRPC status code, never 0. */
  readonly status: number;
  /** The response trailers, if any. */
  readonly metadata: Metadata;
  /**
   * True if the server definitely did not process the request, because the request was never sent,
   * was refused, or came after the server's GOAWAY. Retrying a mutating call is guaranteed to be
   * safe only in this case.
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
