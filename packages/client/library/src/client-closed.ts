/** Creates the error with which a pending wait rejects when its client is closed. */

import { GrpcStatus } from "@kvorum/proto";
import { ClientError } from "@kvorum/transport";

export function clientClosed(): ClientError {
  return new ClientError({
    code: "ClientClosed",
    status: GrpcStatus.Canceled,
    description: "the client was closed",
    message: "the client was closed",
    outcome: "did not happen",
  });
}
