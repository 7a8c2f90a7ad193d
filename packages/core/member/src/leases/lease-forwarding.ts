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
 *
 * Renewals are forwarded and confirmed in batches. A renewal that has to wait for entries to be
 * applied moves to a second batch, so that a slow disk or a backlog does not delay the others.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import {
  PeerLease,
  PeerRequestError,
  type PeerRequests,
  RENEWAL_DEFERRED,
  type RenewalBatch,
} from "@kvorum/peer";
import { DecodeError, RequestError } from "@kvorum/proto";
import { type Lessor, visitPackedKeys } from "@kvorum/store";
import type { Leases } from "../common/interfaces.ts";
import {
  isCode,
  LeaderForwarding,
  type LeaderForwardingPorts,
} from "../leadership/leader-forwarding.ts";
import { RenewalBatcher } from "./renewal-batcher.ts";

/** Delay before a renewal is retried after overload, or until its expired lease is revoked. */
const DEFERRED_RETRY_MS = 100;

export interface LeaseForwardingPorts extends LeaderForwardingPorts {
  readonly requests: Pick<PeerRequests, "renewLease" | "renewLeases" | "timeToLive">;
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
  /** Clears the leases' checkpoints through the log. */
  readonly clearCheckpoints: (leaseIds: readonly bigint[]) => Promise<void>;
  /** Whether an entry that is committed but not applied revokes the lease. */
  readonly isRevoking: (id: bigint) => boolean;
}

export interface LeaseQuery {
  readonly id: bigint;
  /** Whether to include the attached keys. */
  readonly keys: boolean;
}

export class LeaseForwarding implements Leases {
  readonly #ports: LeaseForwardingPorts;
  readonly #forwarding: LeaderForwarding;
  readonly #immediate: RenewalBatcher;
  readonly #afterApply: RenewalBatcher;
  /** Whether the current leader accepts batches; null until it has responded to one. */
  #leaderAcceptsBatches: boolean | null = null;

  constructor(ports: LeaseForwardingPorts) {
    this.#ports = ports;
    this.#forwarding = new LeaderForwarding(ports);
    this.#immediate = this.#batcher(false);
    this.#afterApply = this.#batcher(true);
  }

  get isForwarding(): boolean {
    return this.#forwarding.isForwarding;
  }

  get isBatching(): boolean {
    return this.#ports.isLeader() || this.#leaderAcceptsBatches === true;
  }

  renewNow(id: bigint): number | null {
    const { lessor, clock, isSoleLeader, isRevoking } = this.#ports;
    if (!isSoleLeader() || lessor().hasCheckpoint(id) || isRevoking(id)) return null;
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
  async renew(id: bigint, isWanted: () => boolean): Promise<number> {
    for (let attempt = 0; this.#leaderAcceptsBatches !== false; attempt++) {
      if (attempt > 1) await this.#forwarding.pause(DEFERRED_RETRY_MS);
      if (!isWanted()) throw new RequestError("Canceled");
      const ttl = await (attempt === 0 ? this.#immediate : this.#afterApply).add(id, isWanted);
      if (ttl === 0) throw new RequestError("LeaseNotFound");
      if (ttl !== RENEWAL_DEFERRED) return ttl;
    }
    return await this.#forwarding.forward({
      isWanted,
      here: () => this.renewHere(id),
      there: (urls, limits) => this.#ports.requests.renewLease(urls, id, limits),
    });
  }

  #batcher(waitsForApply: boolean): RenewalBatcher {
    return new RenewalBatcher({
      timers: this.#ports.timers,
      isForwarded: () => !this.#ports.isLeader(),
      send: (ids, isWanted) => this.#renewBatch({ ids, waitsForApply }, isWanted),
    });
  }

  async #renewBatch(batch: RenewalBatch, isWanted: () => boolean): Promise<readonly number[]> {
    const deferAll = (): number[] => batch.ids.map(() => RENEWAL_DEFERRED);
    const results = await this.#forwarding.forward<readonly number[] | null>({
      isWanted,
      here: () =>
        this.renewBatchHere(batch).catch((error: unknown) => {
          // Overload delays the clearing of checkpoints, but must not fail the clients' streams.
          if (isCode(error, "TooManyRequests")) return deferAll();
          throw error;
        }),
      there: (urls, limits) => this.#ports.requests.renewLeases(urls, batch, limits),
    });
    this.#leaderAcceptsBatches = results !== null;
    return results ?? deferAll();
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
    const { lessor, isLeader } = this.#ports;
    for (;;) {
      if (isLeader() && !lessor().exists(id)) await this.#forwarding.catchUp();
      const [ttl] = await this.renewBatchHere({ ids: [id], waitsForApply: true });
      if (ttl === 0) throw new RequestError("LeaseNotFound");
      if (ttl !== RENEWAL_DEFERRED) return ttl!;
      await new Promise<void>((resolve) => lessor().whenSettled(id, resolve));
      if (this.#forwarding.isStopped) throw new RequestError("Stopped");
    }
  }

  /**
   * Renews leases as the leader, and confirms them all in one round. Returns the results that
   * `RenewalBatch` describes. Rejects with NotPrimaryLessor, TimeoutWaitAppliedIndex or Stopped.
   */
  async renewBatchHere({ ids, waitsForApply }: RenewalBatch): Promise<readonly number[]> {
    const { lessor, isLeader, isSoleLeader, clearCheckpoints, isRevoking } = this.#ports;
    if (!isLeader()) throw new RequestError("NotPrimaryLessor");
    let ttls = this.#restartTtls(ids);
    if (waitsForApply) {
      // An entry that has not been applied yet may grant or revoke the lease.
      if (ttls.includes(0) || ids.some(isRevoking)) {
        await this.#confirmLeading({ waitsForApply: true });
        ttls = this.#restartTtls(ids);
      }
      // A checkpoint holds a shorter TTL, which the next leader must not use. Renew again
      // afterwards, because the leader may change while the checkpoints are being cleared.
      const checkpointed = ids.filter((id, at) => ttls[at]! > 0 && lessor().hasCheckpoint(id));
      if (checkpointed.length > 0) {
        await clearCheckpoints(checkpointed);
        ttls = this.#restartTtls(ids).map((ttl, at) => (ttls[at]! > 0 ? ttl : ttls[at]!));
      }
    } else {
      ttls = ttls.map((ttl, at) =>
        ttl === 0 || lessor().hasCheckpoint(ids[at]!) || isRevoking(ids[at]!)
          ? RENEWAL_DEFERRED
          : ttl,
      );
    }
    if (ttls.some((ttl) => ttl > 0) && !isSoleLeader()) {
      await this.#confirmLeading({ waitsForApply: false });
    }
    return ttls;
  }

  /** Returns each lease's TTL, 0 if it is unknown, or RENEWAL_DEFERRED if it has expired. */
  #restartTtls(ids: readonly bigint[]): number[] {
    const { lessor, clock, isLeader } = this.#ports;
    if (!isLeader()) throw new RequestError("NotPrimaryLessor");
    const nowMs = clock.monotonicMs();
    return ids.map((id) => {
      const outcome = lessor().renew(id, nowMs);
      if (outcome === "not primary") throw new RequestError("NotPrimaryLessor");
      if (outcome === "unknown") return 0;
      return outcome === "expired" ? RENEWAL_DEFERRED : outcome;
    });
  }

  /**
   * Looks up a lease as the leader. Rejects with the same errors as renewHere(). Also rejects with
   * Canceled if `isWanted` returns false.
   */
  async timeToLiveHere(
    { id, keys }: LeaseQuery,
    isWanted: () => boolean = () => true,
  ): Promise<PeerLease> {
    const { isLeader, isSoleLeader } = this.#ports;
    for (;;) {
      if (!isLeader()) throw new RequestError("NotPrimaryLessor");
      await this.#forwarding.catchUp();
      // A deposed leader does not know which leases its successor has granted or revoked.
      if (!isSoleLeader()) await this.#confirmLeading({ waitsForApply: true });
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
    this.#leaderAcceptsBatches = null;
    this.#forwarding.leaderChanged();
  }

  /** Fails waiting callers with Stopped. */
  stop(): void {
    this.#forwarding.stop();
    this.#immediate.stop();
    this.#afterApply.stop();
  }
}
