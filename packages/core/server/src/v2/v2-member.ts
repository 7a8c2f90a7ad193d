/** The member interface that the v2 API depends on. */

import type { Member, RequestOrigin } from "@kvorum/member";
import type { RequestError } from "@kvorum/proto";
import type { KeyspaceOutcome, KeyspaceRequest } from "@kvorum/store";
import type { ServedMember } from "../calls/served-member.ts";
import type { RunSliced } from "../services/maintenance.ts";

export interface V2Member
  extends Pick<
    ServedMember,
    | "id"
    | "store"
    | "wallMs"
    | "nowMs"
    | "hasLeader"
    | "redirects"
    | "canReadNow"
    | "afterReadIndex"
    | "proposeChange"
    | "isReconfigurationStrict"
    | "reconfigurationView"
    | "status"
    | "heap"
    | "maxRequestBytes"
    | "admitWrite"
  > {
  readonly replica: Pick<Member, "reads">;
  readonly clusterId: bigint;
  /** How long a request may wait for the cluster. */
  readonly requestTimeoutMs: number;
  /** Runs long jobs incrementally. */
  readonly jobs: { readonly run: RunSliced };
  /**
   * Proposes a v2 request and calls `settled` once. This method does not check limits; see
   * WriteAdmission.
   */
  proposeKeyspace(
    request: KeyspaceRequest,
    settled: (
      ...outcome: [error: RequestError, outcome: null] | [error: null, outcome: KeyspaceOutcome]
    ) => void,
    isWanted?: () => boolean,
    origin?: RequestOrigin,
  ): void;
}
