import assert from "node:assert/strict";
import { test } from "node:test";
import type { Waiter } from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import type { RawNode } from "@kvorum/raft";
import type { GrpcMember } from "@kvorum/server/member";
import { type ApplyOutcome, RequestField } from "@kvorum/store";
import { checkRedirectedWrites } from "./redirected-writes.ts";

const REQUEST = Uint8Array.of(1, 2, 3);

function checkedWrite() {
  const member = { replica: { proposals: { propose: () => {} } } } as unknown as GrpcMember;
  const node = { propose: () => null } as unknown as RawNode;
  checkRedirectedWrites(member, node);
  const waiter: Waiter = { settled: () => {}, failed: () => {} };
  return {
    propose: () => member.replica.proposals.propose(RequestField.PUT, REQUEST, waiter),
    submit: () => node.propose([REQUEST]),
    reject: () => waiter.settled({ error: new RequestError("AuthOldRevision") } as ApplyOutcome),
    redirect: () => waiter.failed(new RequestError("Redirected")),
  };
}

test("a write may be redirected if Raft has seen only a proposal that was rejected", () => {
  const { propose, submit, reject, redirect } = checkedWrite();
  for (const step of [propose, submit, reject, propose]) step();
  assert.doesNotThrow(redirect);
});

test("a write must not be redirected once Raft has seen its latest proposal", () => {
  const { propose, submit, reject, redirect } = checkedWrite();
  for (const step of [propose, submit, reject, propose, submit]) step();
  assert.throws(redirect, /a write that Raft has seen got Redirected/);
});
