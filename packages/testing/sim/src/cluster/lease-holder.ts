/**
 * A client that holds one lease and sends each renewal to a random member, without waiting for
 * earlier responses. Its renewals therefore also reach former leaders that are partitioned or
 * paused. It grants a new lease if the old one has expired.
 */

import type { SeededRandom } from "@kvorum/base";
import type { ClientConnection, ClientStream } from "./calls.ts";
import type { SimulatedCluster, SimulatedMember } from "./cluster.ts";
import { codecs, encodeCall } from "./rpc.ts";

const MAX_INTERVAL_MS = 200;

export interface AcknowledgedRenewal {
  readonly leaseId: bigint;
  readonly ttlSeconds: number;
  /** When the client sent the request, in true time. */
  readonly sentMs: number;
  /** The name of the member that responded. */
  readonly member: string;
}

export interface LeaseHolderOptions {
  readonly cluster: SimulatedCluster;
  readonly random: SeededRandom;
  readonly ttlSeconds: number;
  /** The length of an occasional pause between two renewals. Defaults to 0. */
  readonly pauseMs?: number;
  readonly acknowledged: (renewal: AcknowledgedRenewal) => void;
}

interface KeepAliveStream {
  readonly stream: ClientStream;
  /** The send times of the requests without a response, oldest first. */
  readonly sentMs: number[];
}

export class LeaseHolder {
  readonly #options: LeaseHolderOptions;
  readonly #streams = new Map<SimulatedMember, KeepAliveStream>();
  #leaseId: bigint | null = null;
  #isStopped = false;

  constructor(options: LeaseHolderOptions) {
    this.#options = options;
  }

  start(): void {
    const { cluster, random, pauseMs = 0 } = this.#options;
    const isPausing = pauseMs > 0 && this.#leaseId !== null && random.chance(1, 5);
    cluster.scheduler.after(isPausing ? pauseMs : 1 + random.below(MAX_INTERVAL_MS), () => {
      if (this.#isStopped) return;
      this.start();
      const members = cluster.serving();
      if (members.length === 0) return;
      const member = random.pick(members);
      if (this.#leaseId === null) this.#grant(cluster.connect(member)!);
      else this.#renew(member, this.#leaseId);
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const { stream } of this.#streams.values()) stream.cancel();
  }

  #grant(connection: ClientConnection): void {
    const { path, decode } = codecs.LeaseGrant;
    const request = encodeCall("LeaseGrant", { TTL: this.#options.ttlSeconds });
    const responded = (message: Uint8Array): void => {
      this.#leaseId ??= decode(message).ID;
    };
    // After a failure, the next interval brings another attempt.
    const retryLater = (): void => {};
    connection.unary(
      path,
      request,
      { timeoutMs: null },
      { responded, failed: retryLater, lost: retryLater },
    );
  }

  #renew(member: SimulatedMember, ID: bigint): void {
    const { stream, sentMs } = this.#streams.get(member) ?? this.#open(member);
    sentMs.push(this.#options.cluster.scheduler.nowMs);
    stream.send(encodeCall("LeaseKeepAlive", { ID }));
  }

  #open(member: SimulatedMember): KeepAliveStream {
    const { cluster, acknowledged } = this.#options;
    const { path, decode } = codecs.LeaseKeepAlive;
    const sentMs: number[] = [];
    const stream = cluster.connect(member)!.stream(path, {
      message: (message) => {
        const { ID, TTL } = decode(message);
        const renewal = { leaseId: ID, ttlSeconds: TTL, sentMs: sentMs.shift()! };
        if (TTL > 0) acknowledged({ ...renewal, member: member.name });
        else if (this.#leaseId === ID) this.#leaseId = null;
      },
      ended: () => void this.#streams.delete(member),
    });
    this.#streams.set(member, { stream, sentMs });
    return { stream, sentMs };
  }
}
