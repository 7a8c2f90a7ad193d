/**
 * Promotes the local learner once it has caught up. etcd allows promotion once a learner has 90 %
 * of the leader's log, but such a learner may still be a million entries behind and would delay
 * commits as a voter.
 */

import type { ExtensionHost } from "@kvorum/server/extension";
import { cluster, pause } from "@kvorum/transport";
import { type ClusterApi, isSecure } from "./cluster-api.ts";
import type { Flags } from "./flags.ts";
import { TransientError, waitLogger } from "./join-error.ts";
import { LAG_CHECK_INTERVAL_MS, MAX_LAG_MS, RETRY_INTERVAL_MS } from "./limits.ts";

type Host = ExtensionHost<Flags>;

/**
 * Promotes the local learner. Returns when the member has become a voter or is shutting down.
 * @throws JoinError
 */
export async function promote(host: Host, api: Pick<ClusterApi, "call">): Promise<void> {
  const { clock, flags, log, replica, stopping, timers } = host;
  const logWait = waitLogger(log, clock, "waiting to be promoted");
  log.info("catching up as a learner", {
    "promote-after": `${flags["join-promote-after"] / 1000}s`,
  });
  let keepsUpSinceMs: number | null = null;
  while (!stopping.aborted && replica.status().isLearner) {
    // `readIndex` resolves when this member has applied every entry that was committed before the
    // call.
    const startMs = clock.monotonicMs();
    const error = await replica.readIndex();
    const nowMs = clock.monotonicMs();
    let delayMs = LAG_CHECK_INTERVAL_MS;
    if (error !== null || nowMs - startMs > MAX_LAG_MS) {
      keepsUpSinceMs = null;
      logWait(error?.message ?? "this member is more than a second behind the leader");
    } else {
      keepsUpSinceMs ??= nowMs;
      if (nowMs - keepsUpSinceMs >= flags["join-promote-after"]) {
        try {
          await api.call(cluster.memberPromote, { ID: replica.id }, leaderUrls(host));
          break;
        } catch (cause) {
          if (!(cause instanceof TransientError)) throw cause;
          logWait(cause.message);
          delayMs = RETRY_INTERVAL_MS;
        }
      }
    }
    await pause(delayMs, stopping, timers);
  }
  if (!stopping.aborted) log.info("promoted to a voter");
}

/**
 * Returns the leader's URLs if authentication is enabled, because followers on older releases
 * cannot forward a promotion in that case. Credentials are never sent to a leader URL that is less
 * secure than the `--join` URLs.
 */
function leaderUrls({ flags, replica }: Host): readonly string[] {
  if (!replica.isAuthEnabled) return [];
  const { leaderId } = replica.status();
  const urls = replica.members().find(({ ID }) => ID === leaderId)?.clientURLs ?? [];
  return flags.join.some(({ text }) => isSecure(text)) ? urls.filter(isSecure) : urls;
}
