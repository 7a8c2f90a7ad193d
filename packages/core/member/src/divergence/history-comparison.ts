/**
 * Compares this member's keys with those of its peers. Raft cannot detect a difference: members
 * that were restored from different data have the same IDs, indexes and terms. A timeout, an error
 * or another compact revision is never evidence of a difference.
 *
 * The revision and the running digest are compared first, which takes a few round trips. HashKV reads
 * every stored record, so it is used only on request, or if the digests cannot be compared.
 * docs/spec/apply.md 6.4.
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
    /** @throws RequestError if the digest at that revision is not known. */
    digest(revision: number): number;
  };
  readonly requests: Pick<PeerRequests, "digest" | "hashKv" | "isDowngradeEnabled" | "status">;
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

/** A peer's current revision, and its digest at that revision if it has digests. */
interface State {
  readonly revision: number;
  readonly digest: number | null;
}

/** One comparison, at the revision that the store has when it is created. */
export class HistoryComparison {
  readonly revision: number;
  readonly #options: ComparisonOptions;
  /** At its compact revision, a store would return the hash from before that compaction. */
  readonly #requested: number;
  #localHash: Promise<StoredHash | null> | null = null;
  readonly #needsHash: boolean;
  /** The peers that have responded with a digest, and whose digests are still being compared. */
  readonly #pending = new Set<bigint>();
  /** The peers whose relation does not rest on their digests. */
  readonly #undecidedByDigest = new Set<bigint>();

  /** @param needsHash - whether peers are the `same` only if their hashes match as well. */
  constructor(options: ComparisonOptions, needsHash: boolean) {
    this.#needsHash = needsHash;
    const { revision, compactRevision } = options.store;
    this.#options = options;
    this.revision = revision;
    this.#requested = revision === compactRevision ? 0 : revision;
  }

  /** Whether a comparison of digests is in progress, and none of the `peers` is known to need a hash. */
  awaitsOnlyDigests(peers: readonly Peer[]): boolean {
    return this.#pending.size > 0 && this.#usesDigests(peers);
  }

  /** Compares the whole history. This needs a leader. */
  async compare(peer: Peer): Promise<Relation> {
    const { store, catchUp, isGo } = this.#options;
    const relation = isGo(peer.id) ? null : await this.#compareState(peer);
    this.#pending.delete(peer.id);
    if (this.#isFinal(relation)) return relation;
    this.#undecidedByDigest.add(peer.id);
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
    const { isGo, requests, requestTimeoutMs: timeoutMs } = this.#options;
    const { revision } = this;
    const theirs = isGo(peer.id)
      ? null
      : await orNull(requests.digest(peer.peerUrls, revision, { timeoutMs }));
    const relation = await this.#compareDigest({ revision, digest: theirs?.hash ?? null });
    if (this.#isFinal(relation)) return relation;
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
    const method = this.#usesDigests(peers) ? "digest" : "hashKv";
    while (remaining.length >= count) {
      const current = await Promise.all(remaining.map((peer) => this.#query(peer, 0, 0, method)));
      const revision = Math.max(0, ...current.filter(isHash).map((hash) => hash.revision));
      if (revision === 0) return null;
      const responses = await Promise.all(
        remaining.map((peer) => this.#query(peer, revision, revision, method)),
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

  #usesDigests(peers: readonly Peer[]): boolean {
    return !peers.some(({ id }) => this.#undecidedByDigest.has(id) || this.#options.isGo(id));
  }

  #isFinal(relation: Relation | null): relation is Relation {
    return relation !== null && !(relation === "same" && this.#needsHash);
  }

  /** Compares the current revisions and digests. Returns null if only a hash can decide. */
  async #compareState(peer: Peer): Promise<Relation | null> {
    const { store, catchUp } = this.#options;
    let state = await this.#stateOf(peer);
    // As in `#query`, a peer that is behind gets two attempts.
    for (let attempt = 0; isState(state) && state.revision < this.revision; attempt++) {
      if (attempt === 2) return "differs";
      if (!(await this.#catchUpPeer(peer))) return "unknown";
      state = await this.#stateOf(peer);
    }
    if (!isState(state)) return state;
    if (store.revision < state.revision && (await orNull(catchUp())) === null) return "unknown";
    return store.revision < state.revision ? "differs" : await this.#compareDigest(state);
  }

  /** Returns null if the peer reports neither its digest nor its revision. */
  async #stateOf({ id, peerUrls }: Peer): Promise<State | "unknown" | null> {
    const { requests, requestTimeoutMs: timeoutMs } = this.#options;
    try {
      const { revision, hash } = await requests.digest(peerUrls, 0, { timeoutMs });
      this.#pending.add(id);
      return { revision, digest: hash };
    } catch (error) {
      if (!(error instanceof RequestError || error instanceof PeerRequestError)) throw error;
      // Any HTTP status counts as a missing route, because a proxy may not respond with 404.
      if (error instanceof RequestError || error.status === null) return "unknown";
    }
    this.#undecidedByDigest.add(id);
    const status: { revision?: unknown } | null = await orNull(
      requests.status(peerUrls, { timeoutMs }),
    );
    return typeof status?.revision === "number"
      ? { revision: status.revision, digest: null }
      : null;
  }

  async #compareDigest({ revision, digest }: State): Promise<Relation | null> {
    if (digest === null) return null;
    const ours = await orNull(Promise.try(() => this.#options.store.digest(revision)));
    if (ours === null) return null;
    return ours === digest ? "same" : "differs";
  }

  /** Makes the peer apply all committed entries. Returns false if it did not. */
  async #catchUpPeer({ peerUrls }: Peer): Promise<boolean> {
    const { requests, requestTimeoutMs: timeoutMs } = this.#options;
    // The peer responds to this request after a linearizable read. Go etcd 3.4 lacks the route.
    return (await orNull(requests.isDowngradeEnabled(peerUrls, { timeoutMs }))) !== null;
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

  /** Requests the hash or digest at `requested` from a peer that must have reached `revision`. */
  async #query(
    peer: Peer,
    revision: number,
    requested: number,
    method: "hashKv" | "digest" = "hashKv",
  ): Promise<Response> {
    const { requests, requestTimeoutMs, store } = this.#options;
    const timeoutMs =
      requestTimeoutMs + Math.ceil(store.backend.sizeInUseBytes / TIMEOUT_BYTES_PER_MS);
    const limits = { timeoutMs, isPaced: true };
    // A peer that restarts between the two requests can be behind, so that result is confirmed.
    for (let attempt = 0; attempt < 2; attempt++) {
      const isCaughtUp = await this.#catchUpPeer(peer);
      try {
        const hash = await requests[method](peer.peerUrls, requested, limits);
        if (hash.revision >= revision) return hash;
      } catch (error) {
        if (error instanceof PeerRequestError) return "unknown";
        if (!(error instanceof RequestError)) throw error;
        if (error.code !== "FutureRev") return error.code === "Compacted" ? "compacted" : "unknown";
      }
      if (!isCaughtUp) return "unknown";
    }
    return "behind";
  }
}

const isHash = (response: Response): response is PeerHash => typeof response !== "string";

const isState = (state: State | "unknown" | null): state is State =>
  state !== null && state !== "unknown";

const isEqual = (one: PeerHash, other: PeerHash): boolean =>
  one.hash === other.hash && one.compactRevision === other.compactRevision;

/** Resolves with null if a local or peer request fails. */
function orNull<Result>(request: Promise<Result>): Promise<Result | null> {
  return request.catch((error: unknown) => {
    if (error instanceof RequestError || error instanceof PeerRequestError) return null;
    throw error;
  });
}
