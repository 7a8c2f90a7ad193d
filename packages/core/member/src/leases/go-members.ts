/**
 * Detects whether the cluster has a Go etcd member. Each peer is queried and the result is cached.
 * An unreachable peer keeps its previous result, or is assumed to be Kvorum, and is queried again
 * later.
 */

import type { Clock } from "@kvorum/base";
import { PeerRequestError, type PeerRequests } from "@kvorum/peer";
import type { Members } from "@kvorum/store";

const QUERY_TIMEOUT_MS = 500;
/** How long to cache whether a peer is Go etcd; it may restart with a different binary. */
const PEER_KIND_TTL_MS = 5000;

export interface GoMembersOptions {
  readonly id: bigint;
  readonly members: Pick<Members, "list">;
  readonly requests: Pick<PeerRequests, "versions">;
  readonly clock: Clock;
}

interface PeerKindResult {
  readonly isGo: boolean;
  readonly untilMs: number;
}

export class GoMembers {
  readonly #options: GoMembersOptions;
  readonly #results = new Map<bigint, PeerKindResult>();
  #pendingQuery: Promise<void> | null = null;

  constructor(options: GoMembersOptions) {
    this.#options = options;
  }

  /**
   * Whether any peer is Go etcd. Returns null while peers are being queried; read the property
   * again later to get the result.
   */
  get isPresent(): boolean | null {
    if (this.#unknown.length === 0) return this.#hasGo;
    void this.#query();
    return null;
  }

  /** Like `isPresent`, but waits for the queries. */
  async find(): Promise<boolean> {
    if (this.#unknown.length > 0) await this.#query();
    return this.#hasGo;
  }

  get #hasGo(): boolean {
    return this.#options.members.list.some(({ id }) => this.#results.get(id)?.isGo === true);
  }

  get #unknown(): Members["list"] {
    const { clock, id, members } = this.#options;
    const nowMs = clock.monotonicMs();
    return members.list.filter(
      (member) => member.id !== id && (this.#results.get(member.id)?.untilMs ?? 0) <= nowMs,
    );
  }

  #query(): Promise<void> {
    this.#pendingQuery ??= this.#queryUnknown().finally(() => {
      this.#pendingQuery = null;
    });
    return this.#pendingQuery;
  }

  async #queryUnknown(): Promise<void> {
    const { clock, requests } = this.#options;
    await Promise.all(
      this.#unknown.map(async ({ id, peerUrls }) => {
        let isGo: boolean;
        try {
          const versions = await requests.versions(peerUrls, { timeoutMs: QUERY_TIMEOUT_MS });
          isGo = versions.isKvorum !== true;
        } catch (error) {
          if (!(error instanceof PeerRequestError)) throw error;
          isGo = this.#results.get(id)?.isGo ?? false;
        }
        this.#results.set(id, { isGo, untilMs: clock.monotonicMs() + PEER_KIND_TTL_MS });
      }),
    );
  }
}
