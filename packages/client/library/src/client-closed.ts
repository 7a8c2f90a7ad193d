/** Creates the error with which a pending wait rejects when its client is closed. */

import { ClientError } from "@kvorum/client";
import { GrpcStatus } from "@kvorum/proto";

export function clientClosed(): ClientError {
  return new ClientError({
    code: "ClientClosed",
    status: GrpcStatus.Canceled,
    description: "the client was closed",
    message: "the client was closed",
    outcome: "did not happen",
  });
}
