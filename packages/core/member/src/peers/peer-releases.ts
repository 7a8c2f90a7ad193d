/**
 * The record of which implementation and version each peer runs. It is renewed whenever a peer
 * connects or responds to a version request, never expires, and survives a restart.
 *
 * A peer that is down may return with another binary. The record therefore only decides what this
 * member proposes, and peer-gate.ts checks what it sends. docs/decisions/0016-peer-releases.md.
 */

import { isNewerVersion, missingGoFixes, type TimerHandle, type Timers } from "@kvorum/base";
import type { PeerRelease, PeerRequests, PeerTransport } from "@kvorum/peer";
import { type Member, type Members, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { CLUSTER_VERSION } from "../common/member-options.ts";
import type { PeerReleaseFile } from "../disk/peer-release-file.ts";

const QUERY_TIMEOUT_MS = 1000;
const SAVE_RETRY_MS = 5000;
/** The cluster version until every member's version is known. */
const PLACEHOLDER_VERSION = "3.0.0";

export interface PeerReleasesOptions {
  readonly localId: bigint;
  readonly members: Pick<Members, "list" | "isRemoved" | "clusterVersion">;
  readonly transport: Pick<PeerTransport, "connectedReleaseOf">;
  readonly requests: Pick<PeerRequests, "versions">;
  readonly file: Pick<PeerReleaseFile, "read" | "update">;
  readonly logger: Pick<Logger, "warn">;
  readonly timers: Timers;
}

/** Whether a release can apply v2 API requests and load v2 keys from a snapshot. */
export function hasV2Store({ server, isKvorum }: PeerRelease): boolean {
  return isKvorum === true || isNewerVersion("3.6.0", server);
}

export class PeerReleases {
  readonly #options: PeerReleasesOptions;
  readonly #recorded: Map<bigint, PeerRelease>;
  /** The peers that have been identified since startup. */
  readonly #identified = new Set<bigint>();
  #retry: TimerHandle | null = null;

  constructor(options: PeerReleasesOptions) {
    this.#options = options;
    this.#recorded = options.file.read();
  }

  /** Returns and records the release that the peer runs now, or null if it has no open stream. */
  connected(id: bigint): PeerRelease | null {
    const release = this.#options.transport.connectedReleaseOf(id);
    if (release !== null) this.#record(id, release);
    return release;
  }

  /** Requests and records the release that the peer runs now. Rejects with a PeerRequestError. */
  async query(
    { id, peerUrls }: Pick<Member, "id" | "peerUrls">,
    timeoutMs: number = QUERY_TIMEOUT_MS,
  ): Promise<PeerRelease> {
    const release = await this.#options.requests.versions(peerUrls, { timeoutMs });
    this.#record(id, release);
    return release;
  }

  /** Whether the peer is known or presumed to run Go etcd. */
  isGo(id: bigint): boolean {
    const release = this.#lastKnown(id);
    return release !== null && release.isKvorum !== true;
  }

  /** Whether any peer is known or presumed to run Go etcd. */
  get hasGo(): boolean {
    return this.#options.members.list.some(({ id }) => this.isGo(id));
  }

  /** Like `hasGo`, but also true if a peer has run before and nothing is known about it. */
  get mayHaveGo(): boolean {
    const { localId, members } = this.#options;
    return members.list.some((member) => {
      const release = this.#lastKnown(member.id);
      return release === null
        ? member.id !== localId && hasStarted(member)
        : release.isKvorum !== true;
    });
  }

  /**
   * Whether a member runs, or could be restarted with, Go etcd older than 3.7. No release starts in
   * a cluster whose version is newer than that release.
   */
  get mayHaveGoBefore37(): boolean {
    const version = this.#options.members.clusterVersion ?? PLACEHOLDER_VERSION;
    return version === PLACEHOLDER_VERSION ? this.mayHaveGo : version !== CLUSTER_VERSION;
  }

  /** Whether every peer that has ever started is known to claim the key of a retried Lock call. */
  get allClaimLockKeys(): boolean {
    return this.#options.members.list.every((member) => this.#claimsLockKeys(member));
  }

  /**
   * Like `allClaimLockKeys`, but exempts learners, which reject Lock calls. The caller must confirm
   * the membership, because a learner may have been promoted.
   */
  get votersClaimLockKeys(): boolean {
    return this.#options.members.list.every(
      (member) => member.isLearner || this.#claimsLockKeys(member),
    );
  }

  /** A peer that is known or presumed to have no v2 store, or null if there is none. */
  get peerWithoutV2(): bigint | null {
    const peer = this.#options.members.list.find(({ id }) => {
      const release = this.#lastKnown(id);
      return release !== null && !hasV2Store(release);
    });
    return peer?.id ?? null;
  }

  #claimsLockKeys(member: Member): boolean {
    if (member.id === this.#options.localId || !hasStarted(member)) return true;
    this.connected(member.id);
    // A record from before startup may be outdated, and it is safe to assume no claim.
    return this.#identified.has(member.id) && this.#recorded.get(member.id)?.isKvorum === true;
  }

  #lastKnown(id: bigint): PeerRelease | null {
    const { localId, members } = this.#options;
    if (id === localId) return null;
    const known = this.connected(id) ?? this.#recorded.get(id);
    if (known !== undefined) return known;
    // Only a Go member, or a downgrade to Go, keeps the cluster version below Kvorum's.
    const server = members.clusterVersion ?? PLACEHOLDER_VERSION;
    return server !== PLACEHOLDER_VERSION && isNewerVersion(CLUSTER_VERSION, server)
      ? { server }
      : null;
  }

  #record(id: bigint, release: PeerRelease): void {
    const { server, isKvorum = false } = release;
    const { logger, members } = this.#options;
    const last = this.#recorded.get(id);
    const isSame = last?.server === server && last.isKvorum === isKvorum;
    if (isSame && this.#identified.has(id)) return;
    this.#identified.add(id);
    for (const { effect, fixedIn, needsAuth } of isKvorum ? [] : missingGoFixes(server)) {
      logger.warn("a peer runs an etcd patch release that applies some entries differently", {
        "remote-member-id": memberIdText(id),
        "remote-member-server-version": server,
        difference: `${needsAuth ? "if authentication is enabled, " : ""}it ${effect}`,
        "upgrade-to": fixedIn,
      });
    }
    if (isSame) return;
    this.#recorded.set(id, { server, isKvorum });
    for (const other of this.#recorded.keys()) {
      if (members.isRemoved(other)) this.#recorded.delete(other);
    }
    this.#save();
  }

  /** On Windows, a save fails while another program has the file open. */
  #save(): void {
    this.#retry?.cancel();
    const { file, timers } = this.#options;
    this.#retry = file.update(this.#recorded)
      ? null
      : timers.after(SAVE_RETRY_MS, () => this.#save());
  }

  stop(): void {
    this.#retry?.cancel();
  }
}

/** A member publishes its client URLs at its first startup. */
function hasStarted({ clientUrls }: Member): boolean {
  return clientUrls.length > 0;
}
