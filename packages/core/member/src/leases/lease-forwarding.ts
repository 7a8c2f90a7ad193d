/**
 * Forwards lease keep-alive and time-to-live requests. Only the leader knows when a lease expires,
 * so other members query the leader over HTTP. docs/spec/api.md 5; docs/spec/peer-protocol.md 8.6.
 *
 * The sender retries with a short delay until the request timeout, because an election may be in
 * progress. LeaseNotFound from the leader is final. The receiver first applies all entries it knows
 * to be committed, since one of them may grant the lease.
 *
 * A partitioned, paused or removed leader keeps running for a while after it has been replaced. A
 * leader therefore acknowledges a renewal, or reports a lease as not found, only after a quorum
 * confirms its leadership. The next leader is then elected after the renewal and restarts the
 * lease's TTL, so the lease lasts its TTL without any assumption about timing.
 * docs/decisions/0012-fast-failover.md.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { PeerLease, PeerRequestError, type PeerRequests } from "@kvorum/peer";
import { DecodeError, RequestError } from "@kvorum/proto";
import { type Lessor, visitPackedKeys } from "@kvorum/store";
import type { Leases } from "../common/interfaces.ts";
import {
  isCode,
  LeaderForwarding,
  type LeaderForwardingPorts,
} from "../leadership/leader-forwarding.ts";

export interface LeaseForwardingPorts extends LeaderForwardingPorts {
  readonly requests: Pick<PeerRequests, "renewLease" | "timeToLive">;
  /** Returns the store's current lessor. */
  readonly lessor: () => Pick<
    Lessor,
    | "isPrimary"
    | "exists"
    | "renew"
    | "timeToLive"
    | "packedKeysOf"
    | "hasCheckpoint"
    | "whenSettled"
  >;
  /**
   * Runs a time-sliced job. Rejects with Stopped on shutdown and before a snapshot replaces the
   * store.
   */
  readonly runSliced: <Result>(job: Generator<void, Result>) => Promise<Result>;
  /** Number of a lease's keys processed per step of a sliced job. */
  readonly stepKeys: number;
  /** Whether this member is the leader and the only voter, and so cannot have been replaced. */
  readonly isSoleLeader: () => boolean;
  /** Resolves with whether a quorum confirms that this member has been the leader since the call. */
  readonly confirmLeading: (options: { readonly waitsForApply: boolean }) => Promise<boolean>;
  /** Proposes an entry that clears a lease's checkpoint. */
  readonly forgetCheckpoint: (leaseId: bigint) => Promise<void>;
  /**
   * The FastLeaseKeepAlive feature gate. If true, a known lease is renewed without waiting for
   * committed entries to be applied.
   */
  readonly isFast: boolean;
}

export interface LeaseQuery {
  readonly id: bigint;
  /** Whether to include the attached keys. */
  readonly keys: boolean;
}

export class LeaseForwarding implements Leases {
  readonly #ports: LeaseForwardingPorts;
  readonly #forwarding: LeaderForwarding;

  constructor(ports: LeaseForwardingPorts) {
    this.#ports = ports;
    this.#forwarding = new LeaderForwarding(ports);
  }

  renewNow(id: bigint): number | null {
    const { lessor, clock, isSoleLeader } = this.#ports;
    if (!isSoleLeader() || lessor().hasCheckpoint(id)) return null;
    const outcome = lessor().renew(id, clock.monotonicMs());
    return typeof outcome === "number" ? outcome : null;
  }

  /**
   * Renews a lease for a local client, forwarding to the leader if necessary. Resolves with the
   * granted TTL in seconds. Rejects with a RequestError:
   * - LeaseNotFound, TimeoutWaitAppliedIndex or Stopped.
   * - Timeout or NoLeader, after the full request timeout.
   * - Canceled, if the client has disconnected.
   */
  renew(id: bigint, isWanted: () => boolean): Promise<number> {
    return this.#forwarding.forward({
      isWanted,
      here: () => this.renewHere(id),
      there: (urls, limits) => this.#ports.requests.renewLease(urls, id, limits),
    });
  }

  /**
   * Looks up a lease. Rejects with the same errors as renew(). Also rejects with LeaderChanged if
   * this member loses leadership during the call.
   */
  timeToLive(query: LeaseQuery, isWanted: () => boolean): Promise<PeerLease> {
    return this.#forwarding.forward({
      isWanted,
      here: async () => {
        try {
          return await this.timeToLiveHere(query, isWanted);
        } catch (error) {
          // A new leader with many leases needs a moment to promote them; a retry will succeed.
          if (!isCode(error, "NotPrimaryLessor") || this.#isBecomingPrimary) throw error;
          throw new RequestError("LeaderChanged");
        }
      },
      there: async (urls, limits) => {
        const lease = await this.#ports.requests.timeToLive(urls, query, limits);
        await this.#checkKeys(lease);
        return lease;
      },
    });
  }

  /** Validates the packed keys in a peer's response. Malformed keys cause a retryable error. */
  async #checkKeys({ packedKeys }: PeerLease): Promise<void> {
    const { runSliced, stepKeys } = this.#ports;
    try {
      if (packedKeys.length > 0) await runSliced(visitPackedKeys(packedKeys, stepKeys, () => {}));
    } catch (error) {
      if (!(error instanceof DecodeError || isCode(error, "Stopped"))) throw error;
      throw new PeerRequestError(`the keys of a lease: ${error}`);
    }
  }

  /**
   * Renews a lease as the leader, for a local client or for PeerServices. If the lease has expired,
   * waits for it to be revoked. Rejects with LeaseNotFound, NotPrimaryLessor,
   * TimeoutWaitAppliedIndex or Stopped.
   */
  async renewHere(id: bigint): Promise<number> {
    const { lessor, clock, isLeader, isSoleLeader, forgetCheckpoint, isFast } = this.#ports;
    let isConfirmed = false;
    let isCleared = false;
    for (;;) {
      if (!isLeader()) throw new RequestError("NotPrimaryLessor");
      if (!isFast || !lessor().exists(id)) await this.#forwarding.catchUp();
      const leases = lessor();
      const hasCheckpoint = !isCleared && leases.hasCheckpoint(id);
      const outcome = leases.renew(id, clock.monotonicMs());
      if (typeof outcome === "number") {
        if (hasCheckpoint) {
          // The checkpoint holds a shorter TTL, which the next leader must not use. Renew again
          // afterwards, because the leader may change while the checkpoint is being cleared.
          await forgetCheckpoint(id);
          isCleared = true;
          continue;
        }
        if (!isSoleLeader()) await this.#confirmLeading({ waitsForApply: false });
        return outcome;
      }
      if (outcome === "not primary") throw new RequestError("NotPrimaryLessor");
      if (outcome === "unknown") {
        if (isConfirmed) throw new RequestError("LeaseNotFound");
        await this.#confirmLeading({ waitsForApply: true });
        isConfirmed = true;
        continue;
      }
      await new Promise<void>((resolve) => leases.whenSettled(id, resolve));
      if (this.#forwarding.isStopped) throw new RequestError("Stopped");
    }
  }

  /**
   * Looks up a lease as the leader. Rejects with the same errors as renewHere(). Also rejects with
   * Canceled if `isWanted` returns false.
   */
  async timeToLiveHere(
    { id, keys }: LeaseQuery,
    isWanted: () => boolean = () => true,
  ): Promise<PeerLease> {
    const { lessor, isLeader } = this.#ports;
    for (;;) {
      if (!isLeader()) throw new RequestError("NotPrimaryLessor");
      await this.#forwarding.catchUp();
      if (!lessor().exists(id)) await this.#confirmLeading({ waitsForApply: true });
      const lease = this.#lookUp(id);
      if (lease === null) throw new RequestError("LeaseNotFound");
      if (!keys) return lease;
      const withKeys = await this.#withKeys(id, isWanted);
      // The lease may have been revoked before its keys were read.
      if (withKeys !== null) return withKeys;
    }
  }

  get #isBecomingPrimary(): boolean {
    return this.#ports.isLeader() && !this.#ports.lessor().isPrimary;
  }

  #lookUp(id: bigint): PeerLease | null {
    const leases = this.#ports.lessor();
    if (!leases.isPrimary) throw new RequestError("NotPrimaryLessor");
    const found = leases.timeToLive(id, this.#ports.clock.monotonicMs());
    if (found === null) return null;
    const { remainingSeconds: ttl, grantedTtlSeconds: grantedTtl } = found;
    return new PeerLease({ id, ttl, grantedTtl, packedKeys: EMPTY_BYTES });
  }

  async #withKeys(id: bigint, isWanted: () => boolean): Promise<PeerLease | null> {
    try {
      return await this.#ports.runSliced(this.#listKeys(id, isWanted));
    } catch (error) {
      if (!isCode(error, "Stopped") || this.#forwarding.isStopped) throw error;
      // A member that receives a snapshot is no longer the leader.
      throw new RequestError("NotPrimaryLessor");
    }
  }

  *#listKeys(id: bigint, isWanted: () => boolean): Generator<void, PeerLease | null> {
    const lease = this.#lookUp(id);
    if (lease === null) return null;
    const steps = this.#ports.lessor().packedKeysOf(id, this.#ports.stepKeys);
    try {
      for (;;) {
        const step = steps.next();
        if (step.done === true) return new PeerLease({ ...lease, packedKeys: step.value! });
        yield;
        if (!isWanted()) throw new RequestError("Canceled");
      }
    } finally {
      steps.return(null);
    }
  }

  async #confirmLeading(options: { readonly waitsForApply: boolean }): Promise<void> {
    if (!(await this.#ports.confirmLeading(options))) throw new RequestError("NotPrimaryLessor");
  }

  /** Retries in-flight requests on the new leader. */
  leaderChanged(): void {
    this.#forwarding.leaderChanged();
  }

  /** Fails waiting callers with Stopped. */
  stop(): void {
    this.#forwarding.stop();
  }
}
