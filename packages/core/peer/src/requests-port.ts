/**
 * Non-Raft requests between members: membership, versions, hashes, promotion and leases.
 * `PeerServices` is the server side, implemented by the member. `PeerRequests` is the client side,
 * implemented over HTTP by this package and without a network by the simulator. See
 * docs/spec/peer-protocol.md 8.
 */

import { etcdserverpb } from "@kvorum/proto";

export interface PeerVersions {
  /** Full semver of the server. */
  readonly server: string;
  /** Null until the cluster version is decided; `not_decided` on the wire. */
  readonly cluster: string | null;
  /** Null if the member does not report it (releases before 3.6). */
  readonly storage: string | null;
  /**
   * Whether the member identifies itself as Kvorum rather than Go etcd. A Kvorum member can read
   * every log entry format, applies v2 API requests, and claims the key of a retried Lock call.
   */
  readonly isKvorum?: boolean;
}

export interface PeerHash {
  readonly hash: number;
  /** The revision in the responding member's header. */
  readonly revision: number;
  readonly compactRevision: number;
  /** 0 if the member does not report it. */
  readonly hashRevision: number;
}

export class PeerLease {
  readonly id: bigint;
  /** Remaining seconds. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /**
   * The encoded `keys` fields of a LeaseTimeToLiveResponse, concatenated. Bytes received from a
   * peer have not been validated.
   */
  readonly packedKeys: Uint8Array;

  constructor(lease: Omit<PeerLease, "keys">) {
    this.id = lease.id;
    this.ttl = lease.ttl;
    this.grantedTtl = lease.grantedTtl;
    this.packedKeys = lease.packedKeys;
  }

  /**
   * Decodes the attached keys without yielding.
   *
   * @throws DecodeError
   */
  get keys(): readonly Uint8Array[] {
    return etcdserverpb.decodeLeaseTimeToLiveResponse(this.packedKeys).keys;
  }
}

/**
 * Leases that the leader renews together. The result for each ID is its TTL in seconds, 0 if the
 * lease does not exist, or RENEWAL_DEFERRED.
 */
export interface RenewalBatch {
  readonly ids: readonly bigint[];
  /** Whether the leader may wait for entries to be applied. If so, it defers only expired leases. */
  readonly waitsForApply: boolean;
}

/** The renewal is not acknowledged, and must be retried with `waitsForApply`. */
export const RENEWAL_DEFERRED = -1;

export interface PeerMembership {
  readonly clusterId: bigint;
  readonly members: readonly etcdserverpb.Member[];
  /**
   * The hash of the member's `--initial-cluster-token`. Only a Kvorum member reports it, and only if
   * its cluster was restored and has had a quorum since.
   */
  readonly clusterTokenHash?: string;
}

/**
 * Sends requests to a member, trying its URLs in order until one returns a usable response or a
 * definitive error. The timeout covers all URLs. Methods reject with PeerRequestError or with the
 * member's error.
 */
export interface PeerRequests {
  members(urls: readonly string[], options: RequestLimits): Promise<PeerMembership>;
  versions(urls: readonly string[], options: RequestLimits): Promise<PeerVersions>;
  isDowngradeEnabled(urls: readonly string[], options: RequestLimits): Promise<boolean>;
  /**
   * Promotes a learner. Rejects with RequestError MemberNotFound, MemberNotLearner or
   * LearnerNotReady, or with Timeout if the other member timed out. The request is sent once per
   * URL. The token identifies the caller.
   */
  promote(
    urls: readonly string[],
    id: bigint,
    options: RequestLimits & { readonly token?: string },
  ): Promise<readonly etcdserverpb.Member[]>;
  /** Rejects with RequestError Compacted, FutureRev or ClusterIDMismatch. */
  hashKv(urls: readonly string[], revision: number, options: HashLimits): Promise<PeerHash>;
  /**
   * Returns the member's digest at `revision`, or at its current revision if 0. Rejects like `hashKv`,
   * and with status 404 if the member has no digests.
   */
  digest(urls: readonly string[], revision: number, options: RequestLimits): Promise<PeerHash>;
  /**
   * Returns the new TTL in seconds. Rejects with RequestError LeaseNotFound, which is permanent, or
   * with NotPrimaryLessor or TimeoutWaitAppliedIndex, which are retryable.
   */
  renewLease(urls: readonly string[], id: bigint, options: RequestLimits): Promise<number>;
  /**
   * Returns null if the member does not accept batches, like Go etcd. Rejects with
   * the retryable errors of renewLease.
   */
  renewLeases(
    urls: readonly string[],
    batch: RenewalBatch,
    options: RequestLimits,
  ): Promise<readonly number[] | null>;
  /** Rejects like renewLease. */
  timeToLive(
    urls: readonly string[],
    request: { readonly id: bigint; readonly keys: boolean },
    options: RequestLimits,
  ): Promise<PeerLease>;
  /**
   * Returns the JSON object from `GET /kvorum/status`. Rejects with status 404 if the member runs
   * Go etcd.
   */
  status(urls: readonly string[], options: RequestLimits): Promise<object>;
  /** Fetches the table of shared auth tokens. Rejects with status 404 if the member shares none. */
  tokens(urls: readonly string[], options: RequestLimits): Promise<string>;
  /**
   * Runs a maintenance method on the member `id`. Rejects with status 404 if the member lacks the
   * method, as Go etcd does.
   */
  maintain(
    urls: readonly string[],
    request: MaintenanceRequest & { readonly id: bigint },
    options: RequestLimits,
  ): Promise<MaintenanceResult>;
  /** Closes pooled connections. */
  close(): void;
}

/**
 * The methods that a member runs for its peers: those of the Maintenance service that apply to one
 * member, `RevokeToken` and `LeaseTimes`. See docs/spec/peer-protocol.md 8.9.
 */
export const PEER_MAINTENANCE = [
  "Status",
  "Defragment",
  "MoveLeader",
  "Hash",
  "HashKV",
  "RevokeToken",
  "LeaseTimes",
] as const;

export interface MaintenanceRequest {
  readonly method: (typeof PEER_MAINTENANCE)[number];
  readonly body: Uint8Array;
  /** The user that the sender has authorized. The name is empty if the sender has auth disabled. */
  readonly caller?: { readonly user: string; readonly auth: "basic" | "certificate" | "token" };
}

/** The encoded response, or the gRPC status and message of a failed call. */
export type MaintenanceResult =
  { readonly response: Uint8Array } | { readonly status: number; readonly message: string };

export interface RequestLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface HashLimits extends RequestLimits {
  /** Whether a Kvorum member should compute the hash slowly, so that its clients are not delayed. */
  readonly isPaced?: boolean;
}

/** The other member was unreachable or returned no usable response. */
export class PeerRequestError extends Error {
  override readonly name = "PeerRequestError";
  /** The HTTP status, or null if there was no response. */
  readonly status: number | null;

  constructor(message: string, status: number | null = null) {
    super(message);
    this.status = status;
  }
}

/**
 * The server side of peer requests. RequestError rejections map to the statuses in
 * docs/spec/peer-protocol.md 8.
 */
export interface PeerServices {
  members(): readonly etcdserverpb.Member[];
  /** See `PeerReceiver.restoreId`. */
  restoreId?(): string | null;
  versions(): PeerVersions;
  isDowngradeEnabled(): Promise<boolean>;
  /** @param token - the caller's token, or "" for none */
  promote(id: bigint, token: string): Promise<readonly etcdserverpb.Member[]>;
  /** Computes the hash. The signal is aborted once no caller is waiting for the result. */
  hashKv(revision: number, signal?: AbortSignal): Promise<PeerHash>;
  /** Like `hashKv`, for a request with `isPaced`. */
  pacedHashKv(revision: number, signal?: AbortSignal): Promise<PeerHash>;
  /** See `PeerRequests.digest`. The result's `compactRevision` is 0. */
  digest(revision: number): Promise<PeerHash>;
  renewLease(id: bigint): Promise<number>;
  renewLeases(batch: RenewalBatch): Promise<readonly number[]>;
  timeToLive(request: { readonly id: bigint; readonly keys: boolean }): Promise<PeerLease>;
}

/** The implementation and version that a member runs. */
export type PeerRelease = Pick<PeerVersions, "server" | "isKvorum">;
