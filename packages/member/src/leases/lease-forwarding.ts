/**
 * Keep-alives and time-to-live of leases between members: only the leader knows when a lease
 * ends, so any other member asks it over HTTP. docs/spec/api.md 5; docs/spec/peer-protocol.md 8.6.
 *
 * The asking side tries until the request timeout, with a short pause between two tries: an
 * election may be on. That a lease is unknown is final once the leader has said it. The answering
 * side first catches up with what it knows to be committed: a lease may have been granted there.
 *
 * That a lease is gone is only said by a leader whom a quorum has confirmed: one who was removed,
 * or cut off, goes on for a while, and others grant leases meanwhile.
 *
 * The leader's own clients need none of this but `renewHere` for a lease that is unknown so far.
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
  /** The store's of the moment. */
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
  /** In slices; rejects with Stopped also before a snapshot of the leader replaces the store. */
  readonly runSliced: <Result>(job: Generator<void, Result>) => Promise<Result>;
  /** Keys of a lease that one step of such a job looks at. */
  readonly stepKeys: number;
  /**
   * Resolves with whether a quorum still follows this member, and all that was committed is
   * applied.
   */
  readonly confirmLeading: () => Promise<boolean>;
  /** Has the log forget what remained of a lease at its last checkpoint. */
  readonly forgetCheckpoint: (leaseId: bigint) => Promise<void>;
  /** Feature gate FastLeaseKeepAlive: a lease that is known is renewed without catching up. */
  readonly isFast: boolean;
}

export interface LeaseQuestion {
  readonly id: bigint;
  /** The attached keys are wanted too. */
  readonly keys: boolean;
}

export class LeaseForwarding implements Leases {
  readonly #ports: LeaseForwardingPorts;
  readonly #way: LeaderForwarding;

  constructor(ports: LeaseForwardingPorts) {
    this.#ports = ports;
    this.#way = new LeaderForwarding(ports);
  }

  /**
   * Renews for a client of this member, whoever leads; resolves with the granted TTL in seconds.
   * Rejects with RequestError: LeaseNotFound, Timeout, NoLeader (both after the whole request
   * timeout), TimeoutWaitAppliedIndex, Canceled where the client has gone, Stopped.
   */
  renew(id: bigint, isWanted: () => boolean): Promise<number> {
    return this.#way.ask({
      isWanted,
      here: () => this.renewHere(id),
      there: (urls, limits) => this.#ports.requests.renewLease(urls, id, limits),
    });
  }

  /** Like renew(); on a leader that is demoted meanwhile also LeaderChanged. */
  timeToLive(question: LeaseQuestion, isWanted: () => boolean): Promise<PeerLease> {
    return this.#way.ask({
      isWanted,
      here: async () => {
        try {
          return await this.timeToLiveHere(question, isWanted);
        } catch (error) {
          // A new leader with many leases takes a moment to start them; then another try succeeds.
          if (!isCode(error, "NotPrimaryLessor") || this.#isBecomingPrimary) throw error;
          throw new RequestError("LeaderChanged");
        }
      },
      there: async (urls, limits) => {
        const lease = await this.#ports.requests.timeToLive(urls, question, limits);
        await this.#checkKeys(lease);
        return lease;
      },
    });
  }

  /** Of another member's answer; where they are none, another try may bring better ones. */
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
   * Renews as the leader: what a PeerServices answers. Waits for the revoke of a lease that has
   * ended. Rejects with LeaseNotFound, NotPrimaryLessor, TimeoutWaitAppliedIndex, Stopped.
   */
  async renewHere(id: bigint): Promise<number> {
    const { lessor, clock, isLeader, forgetCheckpoint, isFast } = this.#ports;
    let isConfirmed = false;
    for (;;) {
      if (!isLeader()) throw new RequestError("NotPrimaryLessor");
      if (!isFast || !lessor().exists(id)) await this.#way.catchUp();
      const leases = lessor();
      const hasCheckpoint = leases.hasCheckpoint(id);
      const outcome = leases.renew(id, clock.monotonicMs());
      if (typeof outcome === "number") {
        // The log remembers a shorter time; the next leader must not start from it.
        if (hasCheckpoint) await forgetCheckpoint(id);
        return outcome;
      }
      if (outcome === "not primary") throw new RequestError("NotPrimaryLessor");
      if (outcome === "unknown") {
        if (isConfirmed) throw new RequestError("LeaseNotFound");
        await this.#confirmLeading();
        isConfirmed = true;
        continue;
      }
      await new Promise<void>((resolve) => leases.whenSettled(id, resolve));
      if (this.#way.isStopped) throw new RequestError("Stopped");
    }
  }

  /** Looks a lease up as the leader; rejects like renewHere(), and with Canceled. */
  async timeToLiveHere(
    { id, keys }: LeaseQuestion,
    isWanted: () => boolean = () => true,
  ): Promise<PeerLease> {
    const { lessor, isLeader } = this.#ports;
    for (;;) {
      if (!isLeader()) throw new RequestError("NotPrimaryLessor");
      await this.#way.catchUp();
      if (!lessor().exists(id)) await this.#confirmLeading();
      const lease = this.#lookUp(id);
      if (lease === null) throw new RequestError("LeaseNotFound");
      if (!keys) return lease;
      const withKeys = await this.#withKeys(id, isWanted);
      // It may have gone before its keys were looked at.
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
      if (!isCode(error, "Stopped") || this.#way.isStopped) throw error;
      // Who gets a snapshot leads no more.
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

  async #confirmLeading(): Promise<void> {
    if (!(await this.#ports.confirmLeading())) throw new RequestError("NotPrimaryLessor");
  }

  /** Whoever waits for the last leader's answer gets the next one's. */
  leaderChanged(): void {
    this.#way.leaderChanged();
  }

  /** Whoever waits is told that the member stops. */
  stop(): void {
    this.#way.stop();
  }
}
