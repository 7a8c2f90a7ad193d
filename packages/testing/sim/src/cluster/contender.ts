/**
 * A client of the Lock and Election services. It acquires a lock or wins an election with a new lease,
 * and then either releases it or lets the lease expire.
 */

import { bytesToLatin1, EMPTY_BYTES, latin1ToBytes, type SeededRandom } from "@kvorum/base";
import { etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";
import type { GrpcMember } from "@kvorum/server/member";
import type { Call, HistoryRecorder } from "@kvorum/testkit";
import type { ClientConnection } from "./calls.ts";
import type { SimulatedCluster, SimulatedMember } from "./cluster.ts";
import { codecs } from "./rpc.ts";

/** Locks and elections with the same name share a queue. */
export const LOCK_NAME = "contended";
const TTL_SECONDS = 1;
const MAX_THINK_MS = 100;
const TIMEOUTS_MS = [100, 1000, 3000];

export interface Grant {
  readonly key: string;
  /** The revision of the responding member when the response arrived. */
  readonly revision: number;
}

export interface ContenderOptions {
  readonly number: number;
  readonly cluster: SimulatedCluster;
  readonly random: SeededRandom;
  readonly recorder: HistoryRecorder;
  readonly granted: (grant: Grant) => void;
}

export class Contender {
  readonly #options: ContenderOptions;
  #leasesCount = 0;
  #isStopped = false;

  constructor(options: ContenderOptions) {
    this.#options = options;
  }

  start(): void {
    const { cluster, random } = this.#options;
    cluster.scheduler.after(1 + random.below(MAX_THINK_MS), () => {
      if (this.#isStopped) return;
      const members = cluster.serving();
      if (members.length === 0) this.start();
      else this.#grantLease(random.pick(members));
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #grantLease(member: SimulatedMember): void {
    const connection = this.#options.cluster.connect(member)!;
    const running = member.member!;
    const ID = (BigInt(this.#options.number) << 32n) + BigInt(++this.#leasesCount);
    const request = { ID, TTL: TTL_SECONDS };
    this.#allow({ method: "LeaseGrant", request });
    this.#call(connection, codecs.LeaseGrant.path, pb.encodeLeaseGrantRequest(request), () =>
      this.#acquire(connection, running, ID),
    );
  }

  #acquire(connection: ClientConnection, member: GrpcMember, lease: bigint): void {
    const name = latin1ToBytes(LOCK_NAME);
    const key = latin1ToBytes(`${LOCK_NAME}/${lease.toString(16)}`);
    const { random, granted } = this.#options;
    this.#allow({
      method: "Put",
      request: { ...pb.createPutRequest(), key, value: EMPTY_BYTES, lease },
    });
    this.#allow({ method: "DeleteRange", request: { ...pb.createDeleteRangeRequest(), key } });
    const hold = (path: string, release: Uint8Array): void => {
      granted({ key: bytesToLatin1(key), revision: member.store.revision });
      this.#options.cluster.scheduler.after(random.below(MAX_THINK_MS), () => {
        if (this.#isStopped || random.chance(1, 10)) this.start();
        else this.#call(connection, path, release, () => this.start());
      });
    };
    if (random.chance(1, 2)) {
      const request = v3lockpb.encodeLockRequest({ name, lease });
      this.#call(connection, "/v3lockpb.Lock/Lock", request, () =>
        hold("/v3lockpb.Lock/Unlock", v3lockpb.encodeUnlockRequest({ key })),
      );
      return;
    }
    const request = v3electionpb.encodeCampaignRequest({ name, lease });
    this.#call(connection, "/v3electionpb.Election/Campaign", request, (response) => {
      const { leader } = v3electionpb.decodeCampaignResponse(response);
      hold("/v3electionpb.Election/Resign", v3electionpb.encodeResignRequest({ leader }));
    });
  }

  /** The history has no calls of these services. A request with an unknown outcome explains an effect. */
  #allow(call: Call): void {
    const { cluster, number, recorder } = this.#options;
    const { nowMs } = cluster.scheduler;
    const operation = recorder.callAny(call, { client: number, member: "any", nowMs });
    recorder.unknown(operation, "part of a Lock or Campaign call", nowMs);
  }

  /** After a failure or a timeout, the contender starts again with a new lease. */
  #call(
    connection: ClientConnection,
    path: string,
    request: Uint8Array,
    responded: (response: Uint8Array) => void,
  ): void {
    const { cluster, random } = this.#options;
    let isOpen = true;
    const end = (next: () => void): void => {
      if (!isOpen) return;
      isOpen = false;
      timer.cancel();
      next();
    };
    const restart = (): void => end(() => this.start());
    const timer = cluster.scheduler.after(random.pick(TIMEOUTS_MS), () => {
      restart();
      cancel();
    });
    const cancel = connection.unary(
      path,
      request,
      { timeoutMs: null },
      { responded: (response) => end(() => responded(response)), failed: restart, lost: restart },
    );
  }
}
