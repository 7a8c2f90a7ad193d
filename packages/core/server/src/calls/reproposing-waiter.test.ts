import assert from "node:assert/strict";
import { test } from "node:test";
import { GRPC_REQUESTER } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import { type ApplyOutcome, type Auth, RequestField, wrapRequest } from "@kvorum/store";
import { Callers } from "../auth/callers.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import { type ReproposingMember, ReproposingWaiter } from "./reproposing-waiter.ts";

const REQUEST = new Uint8Array([10, 1, 107]);
const OUTDATED = { username: "ann", authRevision: 1 };

/** A call that was proposed 3 s ago at auth revision 1, on a member that is now at revision 2. */
function prepare({
  field = RequestField.PUT as number,
  token = "valid",
  isJwt = false,
  hasPassword = false,
  isWanted = true,
  mayHaveGoBefore37 = false,
  nowMs = 3000,
} = {}) {
  const timers = new FakeTime();
  const use = (text: string) => (text === "valid" ? "ann" : undefined);
  const callers = new Callers({
    auth: {
      isEnabled: true,
      revision: 2,
      tokenRevision: () => 1,
      tokens: { use },
    } as unknown as Auth,
    tokens: isJwt ? ({ callerOf: () => OUTDATED } as unknown as TokenAuthority) : null,
    appliedIndex: () => 0,
    nowMs: () => nowMs,
    trustsCertificates: false,
  });
  const call = {
    peer: { address: "", tlsCommonName: null },
    requester: GRPC_REQUESTER,
    metadata: () => token,
  };
  if (hasPassword) callers.assign(call.peer, { user: "ann" });
  const events: string[] = [];
  const proposals: ReproposingMember["replica"]["proposals"] = {
    propose(again, request, _waiter, _nowMs, caller) {
      assert.deepEqual([again, ...request], [field, ...REQUEST]);
      events.push(`proposed at ${caller?.authRevision}`);
    },
  };
  const member = {
    replica: { proposals, requestTimeoutMs: 7000, mayHaveGoBefore37 },
    callers,
    timers,
    nowMs,
  };
  const record = (error: RequestError | null) => void events.push(error?.code ?? "ok");
  const inner = {
    origin: call,
    isWanted,
    settled: ({ error }: ApplyOutcome) => record(error),
    failed: record,
  };
  const waiter = new ReproposingWaiter(member, call, inner, 0);
  const apply = (code: RequestError["code"] | null): string[] => {
    const outcome = { error: code && new RequestError(code) } as ApplyOutcome;
    waiter.settled(outcome, wrapRequest(field, REQUEST, { prefix: 1 }, 1, OUTDATED));
    return events;
  };
  return { apply, timers, events, waiter, inner };
}

test("an overtaken entry is proposed again, and the call sees only the last outcome", () => {
  for (const options of [{}, { field: RequestField.TXN }, { mayHaveGoBefore37: true }]) {
    const { apply } = prepare(options);
    apply("AuthOldRevision");
    assert.deepEqual(apply("PermissionDenied"), ["proposed at 2", "PermissionDenied"]);
  }
});

test("an entry is not proposed again if that is unsafe or useless", () => {
  for (const options of [
    { isJwt: true },
    { hasPassword: true },
    { isWanted: false },
    { nowMs: 7000 },
    { field: RequestField.TXN, mayHaveGoBefore37: true },
  ])
    assert.deepEqual(prepare(options).apply("AuthOldRevision"), ["AuthOldRevision"]);
  assert.deepEqual(prepare({ token: "revoked" }).apply("AuthOldRevision"), ["InvalidAuthToken"]);
});

test("a second proposal keeps the timeout of the first", () => {
  const { apply, timers, events, waiter } = prepare();
  apply("AuthOldRevision");
  timers.advance(3999);
  assert.equal(events.length, 1);
  timers.advance(1);
  assert.equal(waiter.isWanted, false);
  assert.deepEqual(apply(null), ["proposed at 2", "Timeout"]);
});

test("a second proposal can be held, redirected and canceled like the first", () => {
  const { apply, waiter, inner } = prepare();
  apply("AuthOldRevision");
  assert.equal(waiter.origin, inner.origin);
  assert.equal(waiter.isWanted, true);
  inner.isWanted = false;
  assert.equal(waiter.isWanted, false);
});
