/**
 * Checks P7 as an invariant of the leader's state: a lease lasts its TTL from every acknowledged
 * renewal, whichever member acknowledged it. The history checker notices a deadline that is too
 * early only if the lease then expires and a client observes that in time.
 */

import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { AcknowledgedRenewal } from "../cluster/lease-holder.ts";

/** Tolerance for rounding in the conversion between clocks. */
const TOLERANCE_MS = 0.001;

export class LeaseDeadlines {
  acknowledgedCount = 0;
  readonly #cluster: SimulatedCluster;
  /** For each lease, the acknowledged renewal that was sent last. */
  readonly #latest = new Map<bigint, AcknowledgedRenewal>();
  #highestTerm = 0;
  #fastestLeaderRate = 0;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  acknowledged(renewal: AcknowledgedRenewal): void {
    this.acknowledgedCount++;
    const latest = this.#latest.get(renewal.leaseId);
    if (latest === undefined || latest.sentMs < renewal.sentMs) {
      this.#latest.set(renewal.leaseId, renewal);
    }
  }

  /** Call after every event. Returns a description of the violation, or null. */
  check(): string | null {
    const leader = this.#cluster.leader();
    // A deposed leader may have earlier deadlines, but it cannot commit a revocation.
    if (leader === null || leader.life!.node!.term < this.#highestTerm) return null;
    this.#highestTerm = leader.life!.node!.term;
    const { lessor } = leader.member!.store;
    const { monotonicStartMs, rate } = leader.clock;
    this.#fastestLeaderRate = Math.max(this.#fastestLeaderRate, rate);
    for (const { leaseId, ttlSeconds, sentMs, member } of this.#latest.values()) {
      // The time up to a checkpoint may have been measured by an earlier leader's clock.
      const share = lessor.hasCheckpoint(leaseId) ? rate / this.#fastestLeaderRate : 1;
      const dueMs = monotonicStartMs + sentMs * rate + ttlSeconds * 1000 * share;
      if (!lessor.isExpired(leaseId, dueMs - TOLERANCE_MS)) continue;
      return (
        `P7: ${member} acknowledged a renewal of lease ${leaseId} that was sent at ${sentMs} ms, ` +
        `but the leader ${leader.name} would expire the lease less than ${ttlSeconds} s later`
      );
    }
    return null;
  }
}
