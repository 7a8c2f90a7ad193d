/** The Election service. docs/spec/api.md 9. */

import type { GrpcRoutes, StreamCall } from "@kvorum/http2";
import { campaign, currentLeader, observeLeaders, proclaim, resign } from "@kvorum/locks";
import { v3electionpb as pb, RequestError } from "@kvorum/proto";
import { type ComposedCalls, withLease } from "../calls/composed-calls.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { LeaderMonitor } from "../calls/leader-monitor.ts";
import type { LocalCalls } from "../calls/local-calls.ts";
import type { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { afterTokenAppliedStream, GatedRoutes, streamGate } from "../calls/unary.ts";

const service = "/v3electionpb.Election";

export function registerElection(
  routes: GrpcRoutes,
  member: GrpcMember,
  {
    composed,
    leaderMonitor,
    longLived,
  }: { composed: ComposedCalls; leaderMonitor: LeaderMonitor; longLived: LongLivedStreams },
): void {
  const gated = new GatedRoutes(routes, member, service);
  composed.unary(
    `${service}/Campaign`,
    pb.decodeCampaignRequest,
    async ({ name, lease, value }, calls) =>
      pb.encodeCampaignResponse(
        await withLease(calls, lease, (leaseId) => campaign(calls, { name, leaseId }, value)),
      ),
    { isQueuing: true },
  );

  composed.unary(`${service}/Proclaim`, pb.decodeProclaimRequest, async (request, calls) => {
    const header = await proclaim(calls, given(request.leader), request.value);
    return pb.encodeProclaimResponse({ header });
  });

  composed.unary(`${service}/Leader`, pb.decodeLeaderRequest, async ({ name }, calls) =>
    pb.encodeLeaderResponse(await currentLeader(calls, name)),
  );

  composed.unary(`${service}/Resign`, pb.decodeResignRequest, async (request, calls) =>
    pb.encodeResignResponse({ header: await resign(calls, given(request.leader)) }),
  );

  gated.serverStream("Observe", streamGate, (bytes, call) => {
    afterTokenAppliedStream(member, call, bytes, (known) => {
      const { name } = pb.decodeLeaderRequest(known.slice());
      const calls = composed.callsOf(call, { waitsForLeader: true, isQueuing: false });
      leaderMonitor.guard(call, () => calls.end("canceled"));
      longLived.add(call, () => calls.end("canceled"));
      composed.settle(
        call,
        sendLeaders(call, calls, name).finally(composed.failWhenLost(call, calls, "NoLeader")),
        { isRetryable: true },
      );
    });
  });
}

function given(leader: pb.LeaderKey | null): pb.LeaderKey {
  if (leader === null) throw new RequestError("LeaderKeyMissing");
  return leader;
}

/** Streams each leader to the client, respecting backpressure. */
async function sendLeaders(call: StreamCall, calls: LocalCalls, name: Uint8Array): Promise<void> {
  let wake = (): void => {};
  call.onDrain(() => wake());
  calls.onEnd = () => wake();
  for await (const leader of observeLeaders(calls, name)) {
    if (call.send(pb.encodeLeaderResponse(leader)) || !call.isOpen) continue;
    await new Promise<void>((resolve) => {
      wake = resolve;
    });
  }
  call.end();
}
