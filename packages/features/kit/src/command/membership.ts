/** The calls that the commands for membership changes share. */

import { referencedTimers } from "@kvorum/base/system";
import { isServerAbsent } from "@kvorum/net";
import { type etcdserverpb, GrpcStatus } from "@kvorum/proto";
import { type Client, ClientError, cluster, maintenance, pause } from "@kvorum/transport";
import type { Session } from "./session.ts";

/** A cluster rejects removals for 5 s after a member has reconnected, and during an election. */
const RETRY_LIMIT_MS = 60_000;
const RETRY_INTERVAL_MS = 500;
const PROBE_TIMEOUT_MS = 1000;

/** Returns null if the member does not respond at its client URLs. */
export async function statusOf(
  session: Session,
  { ID, clientURLs }: etcdserverpb.Member,
): Promise<etcdserverpb.StatusResponse | null> {
  // The client would wait until its deadline if the connection is refused.
  const probes = clientURLs.map((url) => isServerAbsent(url, { timeoutMs: PROBE_TIMEOUT_MS }));
  if (!(await Promise.all(probes)).includes(false)) return null;
  try {
    const { client } = await session.lazyEtcd({ endpoints: clientURLs });
    const status = await client.unary(maintenance.status, {});
    // A member that advertises localhost cannot be examined from another host.
    return status.header?.memberId === ID ? status : null;
  } catch (error) {
    if (!(error instanceof ClientError) || session.signal.aborted) throw error;
    return null;
  }
}

/** Idempotent. Retries transient failures for a minute. */
export async function removeMember(session: Session, client: Client, ID: bigint): Promise<void> {
  const deadlineMs = client.clock.monotonicMs() + RETRY_LIMIT_MS;
  for (;;) {
    try {
      await client.unary(cluster.memberRemove, { ID });
      return;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      // An earlier attempt succeeded, but its response was lost.
      if (error.code === "MemberNotFound") return;
      const isTransient =
        error.status === GrpcStatus.Unavailable || error.status === GrpcStatus.DeadlineExceeded;
      if (!isTransient || client.clock.monotonicMs() > deadlineMs) throw error;
    }
    await pause(RETRY_INTERVAL_MS, session.signal, referencedTimers);
  }
}
