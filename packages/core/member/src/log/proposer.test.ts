import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestField } from "@kvorum/store";
import { PendingRequests } from "./pending-requests.ts";
import { Proposer, type ProposerOptions } from "./proposer.ts";
import { RequestIds } from "./request-ids.ts";

test("a proposal fails immediately after shutdown, when no timeout would settle it", () => {
  const proposer = new Proposer({
    ids: new RequestIds(1n, 0),
    proposals: new PendingRequests(1),
    loop: { hasStopped: true, committedIndex: 0, appliedIndex: 0, propose() {} },
    backend: { pendingBytes: 0 },
    metrics: { proposalsFailed: { increment() {} } },
    maxRequestBytes: 100,
    limits: { pendingBackendBytes: 1, unappliedEntries: 1 },
  } as unknown as ProposerOptions);
  const codes: string[] = [];
  proposer.propose(
    RequestField.PUT,
    new Uint8Array(),
    { settled() {}, failed: ({ code }) => void codes.push(code) },
    0,
  );
  assert.deepEqual([codes, proposer.pendingCount, proposer.isAccepting], [["Stopped"], 0, false]);
});
