/** Proposes v2 API requests, provided that every member can apply them. */

import { RequestError } from "@kvorum/proto";
import { encodeKeyspaceRequest, isInItsArea, type KeyspaceRequest } from "@kvorum/store";
import type { KeyspaceSettled, KeyspaceWriting } from "../common/interfaces.ts";
import { MAX_KEYSPACE_ENTRY_BYTES } from "../common/limits.ts";
import type { Proposer } from "../log/proposer.ts";
import { requestIdOf } from "../log/request-ids.ts";
import type { KeyspaceAdmission } from "./keyspace-admission.ts";

export class KeyspaceProposals implements KeyspaceWriting {
  readonly #proposer: Pick<Proposer, "proposeEntry">;
  readonly #admission: Pick<KeyspaceAdmission, "check">;

  constructor(options: {
    proposer: Pick<Proposer, "proposeEntry">;
    admission: Pick<KeyspaceAdmission, "check">;
  }) {
    this.#proposer = options.proposer;
    this.#admission = options.admission;
  }

  propose(request: KeyspaceRequest, settled: KeyspaceSettled, isWanted = () => true): void {
    if (!isInItsArea(request)) {
      // Deny the request, because the v2 store also holds the membership and the cluster version.
      settled(new RequestError("PermissionDenied"), null);
      return;
    }
    this.#admission.check((rejection) => {
      if (rejection !== null) {
        settled(rejection, null);
        return;
      }
      this.#proposer.proposeEntry(
        (id) => encodeKeyspaceRequest(requestIdOf(id), request),
        {
          get isWanted() {
            return isWanted();
          },
          settled: ({ keyspace }) => settled(null, keyspace),
          failed: (error) => settled(error, null),
        },
        MAX_KEYSPACE_ENTRY_BYTES,
      );
    });
  }
}
