/** Monitors members through their `/health` endpoint, for the proxies that do not interpret gRPC. */

import { backoff, type Timers } from "@kvorum/base";
import { CertificateError, type HttpClient, MemberMonitor } from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";

/** A member logs each handshake that it rejects, so the checks of such a member back off. */
const MAX_SKIPPED_CHECKS = 256;
/** A single rejection may come from a member that is exiting. */
const REJECTIONS_BEFORE_WARNING = 3;

export function healthMonitor<Member>(options: {
  readonly members: () => readonly Member[];
  readonly urlOf: (member: Member) => string;
  readonly client: Pick<HttpClient, "send">;
  /** An alternative check for a member that rejects HTTP/1.1. */
  readonly checkGrpc?: (member: Member, timeoutMs: number) => Promise<boolean>;
  readonly timers: Timers;
  readonly log: Pick<Logger, "warn">;
}): MemberMonitor<Member> {
  const { members, urlOf, client, checkGrpc, timers, log } = options;
  const backoffs = new Map<string, { readonly rejections: number; skips: number }>();
  const grpcOnly = new Set<string>();
  return new MemberMonitor({
    members,
    timers,
    async isHealthy(member, timeoutMs) {
      const endpoint = urlOf(member);
      if (grpcOnly.has(endpoint)) return checkGrpc!(member, timeoutMs);
      const previous = backoffs.get(endpoint);
      if (previous !== undefined && previous.skips-- > 0) return null;
      try {
        const response = await client.send(endpoint, {
          isIdempotent: true,
          // A member that can no longer hide a stalled disk fails the read of this check.
          path: "/health?exclude=NOSPACE&exclude=DISK_STALLED",
          signal: AbortSignal.timeout(timeoutMs),
        });
        backoffs.delete(endpoint);
        return response.status === 200;
      } catch (error) {
        if (!isRejection(error as Error)) return false;
        if (await checkGrpc?.(member, timeoutMs)) {
          grpcOnly.add(endpoint);
          return true;
        }
        const rejections = (previous?.rejections ?? 0) + 1;
        const skips = backoff(rejections - 1, 1, MAX_SKIPPED_CHECKS);
        backoffs.set(endpoint, { rejections, skips });
        if (rejections === REJECTIONS_BEFORE_WARNING)
          log.warn("cannot check the health of a member", {
            endpoint,
            error: (error as Error).message,
          });
        return null;
      }
    },
    onAvoided: (member) => log.warn("avoiding an unhealthy member", { endpoint: urlOf(member) }),
  });
}

/** Whether the member responded, but the TLS handshake failed or the port does not serve HTTP/1.1. */
function isRejection(error: NodeJS.ErrnoException): boolean {
  return (
    error instanceof CertificateError ||
    /^(?:ERR_SSL_|HPE_|EPROTO|ECONNRESET|EPIPE)/.test(error.code ?? "")
  );
}
