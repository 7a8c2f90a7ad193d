/** Creates a span for each sampled v3 request, with a child span for each phase of its Raft entries. */

import { GrpcStatus, grpcStatusName } from "@kvorum/proto";
import type { Interceptor, SettledProposal } from "@kvorum/server/extension";
import type { ServerSpan, Tracer } from "./tracer.ts";

/** The statuses that OpenTelemetry's conventions treat as server errors. */
const SERVER_ERRORS: ReadonlySet<number> = new Set([
  GrpcStatus.Unknown,
  GrpcStatus.DeadlineExceeded,
  GrpcStatus.Unimplemented,
  GrpcStatus.Internal,
  GrpcStatus.Unavailable,
  GrpcStatus.DataLoss,
]);

export function traceRequests(tracer: Tracer): Interceptor {
  return (request) => {
    if (request.api === "v2") return undefined;
    const name = request.method.slice(1);
    const span = tracer.begin(name, request.header("traceparent"));
    if (span === null) return undefined;
    return {
      proposalSettled: (proposal) => addProposalSpans(span, proposal),
      finished({ status, message }) {
        const [service, method] = name.split("/") as [string, string];
        span.end(
          [
            ["rpc.system", "grpc"],
            ["rpc.service", service],
            ["rpc.method", method],
            ["rpc.grpc.status_code", status],
          ],
          SERVER_ERRORS.has(status) ? message || grpcStatusName(status) : null,
        );
      },
    };
  };
}

function addProposalSpans(span: ServerSpan, { proposedMs, phases, error }: SettledProposal): void {
  if (phases === null) {
    if (error !== null) span.addChild("propose", proposedMs, span.nowMs, error);
    return;
  }
  const { appendedMs, syncedMs, applyingMs } = phases;
  span.addChild("propose", proposedMs, appendedMs);
  if (syncedMs !== null) span.addChild("wal_fsync", appendedMs, syncedMs);
  span.addChild("commit", appendedMs, applyingMs);
  span.addChild("apply", applyingMs, span.nowMs, error);
}
