/** Proposes v2 API requests, provided that every member can apply them. */

import { RequestError } from "@kvorum/proto";
import {
  encodeKeyspaceRequest,
  isInItsArea,
  type KeyspaceRequest,
  memberIdText,
} from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { CallbackWaiter } from "../common/callback-waiter.ts";
import type { KeyspaceSettled, KeyspaceWriting, RequestOrigin } from "../common/interfaces.ts";
import { MAX_KEYSPACE_ENTRY_BYTES } from "../common/limits.ts";
import type { Proposer } from "../log/proposer.ts";
import { requestIdOf } from "../log/request-ids.ts";
import type { PeerReleases } from "../peers/peer-releases.ts";

export interface KeyspaceProposalsOptions {
  readonly proposer: Pick<Proposer, "proposeEntry">;
  readonly releases: Pick<PeerReleases, "peerWithoutV2">;
  readonly logger: Pick<Logger, "warn">;
  /** Whether --v2-deprecation forbids v2 writes. */
  readonly isForbidden: boolean;
}

export class KeyspaceProposals implements KeyspaceWriting {
  readonly #options: KeyspaceProposalsOptions;
  /** Why the previous request was rejected. Consecutive rejections for one reason are logged once. */
  #lastReason: string | null = null;

  constructor(options: KeyspaceProposalsOptions) {
    this.#options = options;
  }

  propose(
    request: KeyspaceRequest,
    settled: KeyspaceSettled,
    isWanted = () => true,
    origin?: RequestOrigin,
  ): void {
    if (!isInItsArea(request)) {
      // Deny the request, because the v2 store also holds the membership and the cluster version.
      settled(new RequestError("PermissionDenied"), null);
      return;
    }
    const reason = this.#rejectionReason();
    if (reason !== null && reason !== this.#lastReason) {
      this.#options.logger.warn("rejecting v2 writes", { reason });
    }
    this.#lastReason = reason;
    if (reason !== null) {
      settled(new RequestError("NotCapable"), null);
      return;
    }
    this.#options.proposer.proposeEntry(
      (id) => encodeKeyspaceRequest(requestIdOf(id), request),
      new CallbackWaiter({
        origin,
        isWanted,
        settled: ({ keyspace }) => settled(null, keyspace),
        failed: (error) => settled(error, null),
      }),
      MAX_KEYSPACE_ENTRY_BYTES,
    );
  }

  #rejectionReason(): string | null {
    if (this.#options.isForbidden) return "--v2-deprecation forbids them";
    const id = this.#options.releases.peerWithoutV2;
    return id === null ? null : `member ${memberIdText(id)} runs a release without a v2 store`;
  }
}
