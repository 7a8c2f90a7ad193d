import assert from "node:assert/strict";
import { test } from "node:test";
import { codeOfWireError, errorTable, GrpcStatus } from "@kvorum/proto";
import type { RequestObserver } from "@kvorum/server/extension";
import type { Auditor } from "../auditor.ts";
import type { AuditEvent } from "../event.ts";
import { Policy } from "../policy/policy.ts";
import { observeCall } from "./v3-calls.ts";

function failedPut(status: number, message: string, isApplied = false): AuditEvent {
  const events: AuditEvent[] = [];
  const auditor = {
    policy: new Policy(),
    rejects: () => false,
    digest() {},
    log: (event: AuditEvent) => events.push(event),
  };
  const observer: RequestObserver = observeCall(
    auditor as unknown as Auditor,
    { wallMs: () => 0, monotonicMs: () => 0 },
    {
      api: "grpc",
      method: "/etcdserverpb.KV/Put",
      target: "",
      peer: { address: "", tlsCommonName: null },
      header: () => undefined,
      isOpen: true,
      deadlineMs: null,
      defer: () => () => {},
      principal: () => null,
      reject() {},
    },
  )!;
  observer.received!(new Uint8Array(0));
  if (isApplied)
    observer.proposalSettled!({ proposedMs: 0, phases: null, index: 5, revision: 2, error: null });
  observer.finished!({ status, message, code: codeOfWireError(message) });
  return events[0]!;
}

test("a failed write says whether it had an effect", () => {
  const { Timeout, LeaseNotFound } = errorTable;
  assert.equal(failedPut(Timeout.status, Timeout.text).outcome, "unknown");
  assert.equal(failedPut(GrpcStatus.Canceled, "").outcome, "unknown");
  assert.equal(failedPut(GrpcStatus.Canceled, "", true).outcome, "applied");
  assert.equal(failedPut(LeaseNotFound.status, LeaseNotFound.text).outcome, "");
});

test("an error message that is not one of the server's fixed messages is omitted", () => {
  assert.equal(failedPut(GrpcStatus.Internal, "cannot parse SECRET").error, "");
});
