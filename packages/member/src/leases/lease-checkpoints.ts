/**
 * Has the log remember what remains of leases, so that they go on where they stood when another
 * member leads. docs/spec/api.md 5.
 *
 * Not beside Go members: with etcd's default flags they take a checkpoint over when they lead, but
 * never take it back when the lease is renewed, so the lease would end under a client that renews it
 * in time. Checkpoints from before such a member came are taken back.
 */

import type { Clock } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { CHECKPOINTS_PER_ENTRY, RequestField, type Store, wrapRequest } from "@kvorum/store";
import type { Leading } from "../common/interfaces.ts";
import type { Proposer } from "../log/proposer.ts";
import type { GoMembers } from "./go-members.ts";

export interface LeaseCheckpointsOptions {
  readonly store: Pick<Store, "lessor">;
  readonly leadership: Pick<Leading, "isLeader">;
  readonly proposer: Pick<Proposer, "propose" | "proposeAsLeader">;
  readonly goMembers: Pick<GoMembers, "areThere" | "find">;
  readonly clock: Clock;
}

export class LeaseCheckpoints {
  readonly #options: LeaseCheckpointsOptions;

  constructor(options: LeaseCheckpointsOptions) {
    this.#options = options;
  }

  /** Writes what is due; nobody waits for it, and no other leader writes it. */
  writeDue(): void {
    const { store, proposer, goMembers, clock } = this.#options;
    const { lessor } = store;
    const nowMs = clock.monotonicMs();
    if (!lessor.hasCheckpointsToWrite(nowMs)) return;
    const areGoThere = goMembers.areThere;
    if (areGoThere === null) return;
    const checkpoints = areGoThere ? lessor.takeForgotten() : lessor.takeCheckpoints(nowMs);
    if (checkpoints.length === 0) return;
    const request = etcdserverpb.encodeLeaseCheckpointRequest({ checkpoints });
    proposer.proposeAsLeader((id) =>
      wrapRequest(RequestField.LEASE_CHECKPOINT, request, id, id.low, null),
    );
  }

  /**
   * Has the log forget what remained of a lease at its last checkpoint. Resolves once it has: before
   * that, a renewal could be lost with this leader. Rejects with a RequestError.
   */
  forget(id: bigint): Promise<void> {
    return this.#write([{ ID: id, remainingTTL: 0 }]);
  }

  /** Writes down what remains of the leases: this member is about to give the leadership away. */
  async writeLast(): Promise<void> {
    const { store, leadership, goMembers, clock } = this.#options;
    if (!leadership.isLeader || (await goMembers.find()) || !leadership.isLeader) return;
    const last = store.lessor.takeLastCheckpoints(clock.monotonicMs());
    const entries: Promise<void>[] = [];
    for (let start = 0; start < last.length; start += CHECKPOINTS_PER_ENTRY) {
      entries.push(this.#write(last.slice(start, start + CHECKPOINTS_PER_ENTRY)));
    }
    // A checkpoint that is lost lets its lease live longer, no more.
    await Promise.allSettled(entries);
  }

  #write(checkpoints: readonly etcdserverpb.LeaseCheckpoint[]): Promise<void> {
    const request = etcdserverpb.encodeLeaseCheckpointRequest({ checkpoints: [...checkpoints] });
    return new Promise((resolve, reject) => {
      this.#options.proposer.propose(RequestField.LEASE_CHECKPOINT, request, {
        settled: ({ error }) => (error === null ? resolve() : reject(error)),
        failed: reject,
      });
    });
  }
}
