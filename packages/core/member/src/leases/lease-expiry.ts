/**
 * While this member is the leader, checks for expired leases every half second and proposes their
 * revocation. Also checkpoints leases that are not being renewed. docs/spec/api.md 5. The lessor
 * limits how many leases it returns per call, and returns a lease again if its revocation is not
 * applied.
 *
 * A leader that was paused may be stale: a new leader may have renewed leases that look expired
 * here. Leadership is therefore confirmed with a quorum first, as in etcd. During that check a
 * client may revoke a lease and grant its ID again, so only leases that are still expired are
 * revoked.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { RequestField, type Store, wrapRequest } from "@kvorum/store";
import type { LinearizableReads } from "../log/linearizable-reads.ts";
import type { EntryEncoder, Proposer } from "../log/proposer.ts";
import type { LeaseCheckpoints } from "./lease-checkpoints.ts";

const INTERVAL_MS = 500;

export interface LeaseExpiryOptions {
  readonly store: Pick<Store, "auth" | "lessor">;
  readonly reads: Pick<LinearizableReads, "whileLeading">;
  readonly proposer: Pick<Proposer, "proposeAllAsLeader">;
  readonly checkpoints: Pick<LeaseCheckpoints, "writeDue">;
  /** Whether leases are revoked even while overload rejects other requests. */
  readonly isUrgent: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
}

export class LeaseExpiry {
  readonly #options: LeaseExpiryOptions;
  #timer: TimerHandle | null = null;

  constructor(options: LeaseExpiryOptions) {
    this.#options = options;
  }

  start(): void {
    const { checkpoints, timers, guarded } = this.#options;
    this.#timer = timers.after(INTERVAL_MS, () => {
      this.start();
      guarded(() => {
        checkpoints.writeDue();
        this.#revokeExpired();
      });
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #revokeExpired(): void {
    const { store, reads, clock } = this.#options;
    const expired = store.lessor.takeExpired(clock.monotonicMs());
    if (expired.length === 0) return;
    reads.whileLeading(() => this.#revoke(expired));
  }

  /**
   * Proposes the revocations with a single log sync. They are never forwarded, because another
   * leader has its own view of which leases have expired.
   */
  #revoke(expired: readonly bigint[]): void {
    const { store, proposer, clock, isUrgent } = this.#options;
    const nowMs = clock.monotonicMs();
    const ended = expired.filter((id) => store.lessor.isExpired(id, nowMs));
    if (ended.length === 0) return;
    // Revoke as root, so that permissions cannot prevent expiry.
    const { rootCaller } = store.auth;
    const revocations = ended.map((ID): EntryEncoder => {
      const request = etcdserverpb.encodeLeaseRevokeRequest({ ID });
      return (id) => wrapRequest(RequestField.LEASE_REVOKE, request, id, id.low, rootCaller);
    });
    proposer.proposeAllAsLeader(revocations, { isUrgent });
  }
}
