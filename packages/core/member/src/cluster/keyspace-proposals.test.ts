import assert from "node:assert/strict";
import { test } from "node:test";
import type { RequestError } from "@kvorum/proto";
import type { KeyspaceRequest } from "@kvorum/store";
import { KeyspaceProposals } from "./keyspace-proposals.ts";

test("KeyspaceProposals rejects paths outside the subtree that a request may modify", () => {
  let proposed = 0;
  const proposals = new KeyspaceProposals({
    proposer: {
      proposeEntry: () => {
        proposed++;
      },
    },
    admission: { check: (decided) => decided(null) },
  });
  const verdict = (request: KeyspaceRequest): string | null => {
    const before = proposed;
    let rejection: RequestError | null = null;
    proposals.propose(request, (error, _outcome) => {
      rejection = error;
    });
    assert.equal(proposed === before, rejection !== null);
    return (rejection as RequestError | null)?.code ?? null;
  };
  const put = { method: "PUT", value: "v" } as const;
  for (const path of ["/1", "/1/k", "/1/../1/k"]) assert.equal(verdict({ ...put, path }), null);
  for (const path of ["/0/version", "/1/../0/version", "/2/users/root", "/10", "/", ""]) {
    assert.equal(verdict({ ...put, path }), "PermissionDenied", path);
  }
  assert.equal(verdict({ ...put, path: "/2/users/ann", area: "/2" }), null);
  assert.equal(verdict({ ...put, path: "/2/../0/version", area: "/2" }), "PermissionDenied");
});
