/**
 * Compares this member's keys with those of its peers. Raft cannot detect a difference: members
 * that were restored from different data have the same IDs, indexes and terms. A timeout, an error
 * or another compact revision is never evidence of a difference. docs/spec/apply.md 6.4.
 */

import { type PeerHash, PeerRequestError, type PeerRequests } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import type { Member, StoredHash } from "@kvorum/store";

export type Peer = Pick<Member, "id" | "peerUrls" | "isLearner">;

/**
 * How a peer's history relates to this member's. `other hash` is a Go peer with a matching revision
 * and another hash, which a known defect of Go etcd can cause.
 */
export type Relation = "same" | "differs" | "other hash" | "unknown";

export interface ComparisonOptions {
  readonly store: {
    readonly revision: number;
    readonly compactRevision: number;
    readonly backend: { readonly sizeInUseBytes: number };
  };
  readonly requests: Pick<PeerRequests, "hashKv" | "isDowngradeEnabled">;
  readonly requestTimeoutMs: number;
  readonly isGo: (id: bigint) => boolean;
  /** Computes the local hash at `revision`, or at the current one if 0. Rejects with RequestError. */
  readonly hash: (revision: number) => Promise<StoredHash>;
  /** Resolves once this member has applied all committed entries. Rejects with RequestError. */
  readonly catchUp: () => Promise<void>;
}

/** A paced hash may wait for several others, so its timeout assumes only 1 MB/s. */
const TIMEOUT_BYTES_PER_MS = 1000;

/** `behind` is proof that the peer lacks the revision, although it has applied every entry. */
type Response = PeerHash | "behind" | "compacted" | "unknown";

/** One comparison, at the revision that the store has when it is created. */
export class HistoryComparison {
  readonly revision: number;
  readonly #options: ComparisonOptions;
  /** At its compact revision, a store would return the hash from before that compaction. */
  readonly #requested: number;
  #localHash: Promise<StoredHash | null> | null = null;

  constructor(options: ComparisonOptions) {
    const { revision, compactRevision } = options.store;
    this.#options = options;
    this.revision = revision;
    this.#requested = revision === compactRevision ? 0 : revision;
  }

  /** Compares the whole history. This needs a leader. */
  async compare(peer: Peer): Promise<Relation> {
    const { store, catchUp } = this.#options;
    const response = await this.#query(peer, this.revision, this.#requested);
    if (response === "unknown") return "unknown";
    if (response === "behind") return "differs";
    // After this call, the local store has every entry that the peer had applied.
    if ((await orNull(catchUp())) === null) return "unknown";
    if (response === "compacted")
      return store.compactRevision < this.revision ? "differs" : "unknown";
    return store.revision < response.revision ? "differs" : await this.#compareHash(peer, response);
  }

  /**
   * Compares the history only up to `revision`, for a member that applies no entries. A peer that is
   * further ahead can therefore be the `same`.
   */
  async comparePrefix(peer: Peer): Promise<Relation> {
    const response = await this.#query(peer, this.revision, this.#requested);
    if (response === "behind") return "differs";
    return typeof response === "string" ? "unknown" : await this.#compareHash(peer, response);
  }

  /**
   * Returns whether `count` of the peers have the same history as each other, or null if their
   * responses do not tell.
   */
  async agree(peers: readonly Peer[], count: number): Promise<boolean | null> {
    let isCertain = true;
    let remaining = peers;
    while (remaining.length >= count) {
      const current = await Promise.all(remaining.map((peer) => this.#query(peer, 0, 0)));
      const revision = Math.max(0, ...current.filter(isHash).map((hash) => hash.revision));
      if (revision === 0) return null;
      const responses = await Promise.all(
        remaining.map((peer) => this.#query(peer, revision, revision)),
      );
      const goCount = remaining.filter(
        ({ id }, at) => this.#options.isGo(id) && isHash(responses[at]!),
      ).length;
      const hashes = responses
        .filter((_, at) => !this.#options.isGo(remaining[at]!.id))
        .filter(isHash);
      const groupSizes = hashes.map((one) => hashes.filter((other) => isEqual(one, other)).length);
      if (goCount + Math.max(0, ...groupSizes) >= count) return true;
      isCertain &&=
        responses.every((response) => response === "behind" || isHash(response)) &&
        hashes.every(({ compactRevision }) => compactRevision === hashes[0]!.compactRevision);
      // The peers that lack the newest revision may still agree with each other.
      const behind = remaining.filter((_, at) => responses[at] === "behind");
      if (behind.length === remaining.length) return null;
      remaining = behind;
    }
    return isCertain ? false : null;
  }

  async #compareHash({ id }: Peer, theirs: PeerHash): Promise<Relation> {
    const ours = await this.#hashOnce();
    // Go etcd before 3.6 does not report which revision it has hashed.
    const hashRevision = theirs.hashRevision || this.#requested || theirs.revision;
    const isComparable =
      ours?.hashRevision === hashRevision && ours.compactRevision === theirs.compactRevision;
    if (!isComparable) return "unknown";
    if (ours.hash === theirs.hash) return "same";
    return this.#options.isGo(id) ? "other hash" : "differs";
  }

  #hashOnce(): Promise<StoredHash | null> {
    this.#localHash ??= orNull(this.#options.hash(this.#requested));
    return this.#localHash;
  }

  /** Requests the hash at `requested` from a peer that must have reached `revision`. */
  async #query({ peerUrls }: Peer, revision: number, requested: number): Promise<Response> {
    const { requests, requestTimeoutMs, store } = this.#options;
    const timeoutMs =
      requestTimeoutMs + Math.ceil(store.backend.sizeInUseBytes / TIMEOUT_BYTES_PER_MS);
    // A peer that restarts between the two requests can be behind, so that result is confirmed.
    for (let attempt = 0; attempt < 2; attempt++) {
      // The peer responds to this request after a linearizable read. Go etcd 3.4 lacks the route.
      const caughtUp = await orNull(
        requests.isDowngradeEnabled(peerUrls, { timeoutMs: requestTimeoutMs }),
      );
      try {
        const hash = await requests.hashKv(peerUrls, requested, { timeoutMs, isPaced: true });
        if (hash.revision >= revision) return hash;
      } catch (error) {
        if (error instanceof PeerRequestError) return "unknown";
        if (!(error instanceof RequestError)) throw error;
        if (error.code !== "FutureRev") return error.code === "Compacted" ? "compacted" : "unknown";
      }
      if (caughtUp === null) return "unknown";
    }
    return "behind";
  }
}

const isHash = (response: Response): response is PeerHash => typeof response !== "string";

const isEqual = (one: PeerHash, other: PeerHash): boolean =>
  one.hash === other.hash && one.compactRevision === other.compactRevision;

/** Resolves with null if a local or peer request fails. */
function orNull<Result>(request: Promise<Result>): Promise<Result | null> {
  return request.catch((error: unknown) => {
    if (error instanceof RequestError || error instanceof PeerRequestError) return null;
    throw error;
  });
}
