/** Checks a member whose client port serves only gRPC, because of `--listen-client-http-urls`. */

import { EMPTY_BYTES } from "@kvorum/base";
import { GrpcChannel, GrpcError } from "@kvorum/http2";
import type { TlsSettings } from "@kvorum/net";
import { GrpcStatus } from "@kvorum/proto";

/** Returns whether the member responds in time and has a leader. */
export async function hasLeader(
  target: { readonly host: string; readonly port: number; readonly tls?: TlsSettings },
  timeoutMs: number,
): Promise<boolean> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    await using channel = await GrpcChannel.connect({ ...target, signal });
    await channel.unary("/etcdserverpb.Maintenance/Status", EMPTY_BYTES, {
      metadata: [["hasleader", "true"]],
      signal,
    });
    return true;
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    // Other errors, such as missing credentials, occur only after the check for a leader.
    return !signal.aborted && error.status !== GrpcStatus.Unavailable;
  }
}
