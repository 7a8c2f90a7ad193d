/**
 * Decides whether v2 API requests may be proposed. A member that cannot apply them would fail
 * permanently on reaching such an entry. This affects Go etcd 3.6 and later, and Kvorum's first
 * release (for example during a rolling upgrade).
 *
 * Each peer is queried once and the result is cached. An unreachable peer does not block requests,
 * because otherwise any member being down would disable the v2 API. While an unreachable peer is
 * being queried again, requests use its last known result without waiting.
 */

import { type Clock, compareVersions, type MinorVersion, parseVersion } from "@kvorum/base";
import { PeerRequestError, type PeerRequests, type PeerVersions } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import { type Member, type Members, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";

const QUERY_TIMEOUT_MS = 1000;
/**
 * How long to cache that a member can apply v2 requests. The result expires because the member may
 * restart with a different binary.
 */
const PEER_KIND_TTL_MS = 60_000;
/** Cache TTL for a member that cannot apply v2 requests or was unreachable. */
const NEGATIVE_CACHE_TTL_MS = 3000;
const FIRST_WITHOUT_V2: MinorVersion = { major: 3, minor: 6 };

export interface KeyspaceAdmissionOptions {
  readonly id: bigint;
  readonly members: Members;
  readonly requests: Pick<PeerRequests, "versions">;
  readonly clock: Clock;
  readonly logger: Pick<Logger, "warn">;
}

interface Verdict {
  readonly appliesV2: boolean;
  readonly untilMs: number;
  /** Until this time, requests use the stale result while it is being refreshed. */
  readonly usableUntilMs: number;
}

export class KeyspaceAdmission {
  readonly #options: KeyspaceAdmissionOptions;
  readonly #verdicts = new Map<bigint, Verdict>();
  /** Version queries in flight, by member ID. */
  readonly #pendingQueries = new Map<bigint, Promise<void>>();

  constructor(options: KeyspaceAdmissionOptions) {
    this.#options = options;
  }

  /** Calls `decided` once, usually synchronously, with null or the reason to reject the request. */
  check(decided: (rejection: RequestError | null) => void): void {
    const { clock, id, members } = this.#options;
    const nowMs = clock.monotonicMs();
    const awaited: Promise<void>[] = [];
    for (const member of members.list) {
      const verdict = this.#verdicts.get(member.id);
      if (member.id === id || (verdict?.untilMs ?? 0) > nowMs) continue;
      const response = this.#queryOnce(member);
      if ((verdict?.usableUntilMs ?? 0) <= nowMs) awaited.push(response);
    }
    if (awaited.length === 0) decided(this.#rejection());
    else void Promise.all(awaited).then(() => decided(this.#rejection()));
  }

  #queryOnce(member: Member): Promise<void> {
    let response = this.#pendingQueries.get(member.id);
    if (response === undefined) {
      response = this.#query(member).finally(() => this.#pendingQueries.delete(member.id));
      this.#pendingQueries.set(member.id, response);
    }
    return response;
  }

  #rejection(): RequestError | null {
    const { members } = this.#options;
    const isRejected = members.list.some(({ id }) => this.#verdicts.get(id)?.appliesV2 === false);
    return isRejected ? new RequestError("NotCapable") : null;
  }

  async #query(member: Member): Promise<void> {
    const { clock, requests, logger } = this.#options;
    let appliesV2 = true;
    let isReached = true;
    try {
      const versions = await requests.versions(member.peerUrls, { timeoutMs: QUERY_TIMEOUT_MS });
      appliesV2 = applyV2(versions);
      if (!appliesV2) {
        logger.warn("rejected a v2 request that not all members can apply", {
          "remote-member-id": memberIdText(member.id),
          "remote-member-server-version": versions.server,
        });
      }
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      isReached = false;
      appliesV2 = this.#verdicts.get(member.id)?.appliesV2 ?? true;
    }
    const nowMs = clock.monotonicMs();
    const untilMs = nowMs + (isReached && appliesV2 ? PEER_KIND_TTL_MS : NEGATIVE_CACHE_TTL_MS);
    // If the member was reachable, requests wait for the refresh instead of using the stale result.
    // A reachable member responds quickly, and it may have restarted with a different binary.
    const usableUntilMs = isReached ? untilMs : nowMs + PEER_KIND_TTL_MS;
    this.#verdicts.set(member.id, { appliesV2, untilMs, usableUntilMs });
  }
}

function applyV2({ server, isKvorum, appliesV2 }: PeerVersions): boolean {
  if (isKvorum === true) return appliesV2 === true;
  const version = parseVersion(server);
  return version === null || compareVersions(version, FIRST_WITHOUT_V2) < 0;
}
