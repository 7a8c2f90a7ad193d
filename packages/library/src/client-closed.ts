/** The error of a wait whose client was closed. */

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
