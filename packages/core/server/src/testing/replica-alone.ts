/** A replica without a log, disk or peers, for service tests. It applies proposals synchronously. */

import { crc32c, finishSteps, utf8ToBytes } from "@kvorum/base";
import { type LargeReadCaller, type Member, RequestIds } from "@kvorum/member";
import { PeerLease } from "@kvorum/peer";
import { RequestError, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import {
  type ApplyOutcome,
  type Caller,
  Store,
  type StoreResponse,
  wrapRequest,
} from "@kvorum/store";
import { LoopHolds, MetricsRegistry } from "@kvorum/telemetry";
import type { MemberSettings } from "../calls/grpc-member.ts";
import { createServerMetrics } from "../metrics/families.ts";

/** A part of a replica, whose properties a test may change. */
type Fake<Name extends keyof Member> = {
  -readonly [Key in keyof Member[Name]]?: Member[Name][Key];
};

export class ReplicaAlone {
  readonly id = 1n;
  readonly clusterId = 2n;
  readonly store = Store.open({
    backend: new MemoryBackend(),
    crc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: 0,
    passwordHasher: { hash: (password) => utf8ToBytes(`hash(${password})`) },
  });
  readonly metrics = createServerMetrics(new MetricsRegistry());
  readonly loopHolds = new LoopHolds(this.metrics.loopHoldDuration, this.metrics.longestLoopHold);
  readonly requestTimeoutMs = 7000;
  readonly quotaBackendBytes = 2 ** 31;
  readonly status: Member["status"] = {
    leaderId: 1n,
    committedIndex: 0,
    term: 2,
    isLearner: false,
  };
  readonly settings: Partial<MemberSettings> = {
    maxRequestBytes: 1 << 20,
    maxTxnOps: 128,
    electionTimeoutMs: 1000,
  };
  readonly peersClaimLockKeys = true;
  readonly votersClaimLockKeys = true;
  mayHaveGoBefore37 = false;
  nowMs = 0;
  /** A hook that runs once, after the next proposal and before its entry is applied. */
  beforeApply: (() => void) | null = null;
  /**
   * The number of requests that executed without an error. Defragmentation and similar operations
   * are counted too.
   */
  effects = 0;
  readonly #ids = new RequestIds(1n, 0);

  readonly proposals: Fake<"proposals"> = {
    isAccepting: true,
    // Without the entry's data, `ReproposingWaiter` reports an outdated caller instead of retrying.
    propose: (field, request, waiter, _nowMs, caller = null) => {
      waiter.settled(this.apply(field, request, caller));
    },
  };
  readonly reads: Fake<"reads"> = {
    canReadNow: true,
    afterReadIndex: (callback) => callback(null),
  };
  readonly largeReads: Fake<"largeReads"> = {
    serve: (request, caller) => {
      if ("reads" in request) throw new Error("this fake does not serve deferred reads");
      respondImmediately(
        "key" in request ? this.store.range(request) : this.store.txnReadOnly(request),
        caller,
      );
    },
  };
  readonly leadership: Fake<"leadership"> = {
    isLeader: true,
    hasLeader: true,
    isLearner: false,
    expectsLeader: true,
  };
  readonly isolation: Member["isolation"] = {
    state: "connected",
    onChange() {},
    whenLost: () => () => {},
  };
  readonly membership: Fake<"membership"> = {
    list: () => [],
    isStrict: false,
    propose: (_change, settled) => {
      this.effects++;
      settled(null);
      return () => {};
    },
  };
  readonly leases: Fake<"leases"> = {
    isBatching: true,
    renewNow: (id) => {
      const outcome = this.store.lessor.renew(id, this.nowMs);
      return typeof outcome === "number" ? outcome : null;
    },
    renew: () => Promise.reject(new RequestError("LeaseNotFound")),
    timeToLive: ({ id, keys }) => {
      const { lessor } = this.store;
      const found = lessor.timeToLive(id, this.nowMs);
      if (found === null) return Promise.reject(new RequestError("LeaseNotFound"));
      const lease = new PeerLease({
        id,
        ttl: found.remainingSeconds,
        grantedTtl: found.grantedTtlSeconds,
        packedKeys: keys ? finishSteps(lessor.packedKeysOf(id, 1000))! : new Uint8Array(0),
      });
      return Promise.resolve(lease);
    },
  };
  readonly maintenance: Fake<"maintenance"> = {
    admitWrite: () => true,
    wakeCatchUp() {},
    whenCompacted: (_revision, done) => done(),
    drainCompaction: () => Promise.resolve(),
    defragment: () => {
      this.effects++;
      return Promise.resolve();
    },
    exportDatabase: () => {
      this.effects++;
      return Promise.reject(new RequestError("Stopped"));
    },
  };

  constructor() {
    this.store.lessor.promote({ nowMs: 0, extendMs: 0 });
  }

  get versions(): Member["versions"] {
    return { server: "3.7.1", cluster: this.store.members.clusterVersion, storage: "3.7.0" };
  }

  /** Applies a request as the next entry of the log. */
  apply(field: number, request: Uint8Array, caller: Caller | null): ApplyOutcome {
    const hook = this.beforeApply;
    this.beforeApply = null;
    hook?.();
    const data = wrapRequest(field, request, this.#ids, this.#ids.nextLow(), caller);
    const index = this.store.appliedIndex + 1;
    const type = raftpb.EntryType.EntryNormal;
    const outcome = this.store.apply({ index, term: 2, type, data }, { nowMs: this.nowMs });
    if (outcome.error === null) this.effects++;
    return outcome;
  }

  fail(error: unknown): never {
    throw error;
  }

  nextLeaseId(): bigint {
    return this.#ids.nextLeaseId();
  }

  promote: Member["promote"] = () => {
    this.effects++;
    return Promise.resolve([]);
  };

  transferLeadership: Member["transferLeadership"] = (_target, done) => {
    this.effects++;
    done();
    return () => {};
  };
}

function respondImmediately(
  { revision, body }: StoreResponse,
  { call, header, ended }: LargeReadCaller,
): void {
  const head = header(revision);
  call.respondInParts(head.length + body.length);
  call.respondPart(head);
  if (body.length > 0) call.respondPart(body);
  ended(null);
}
