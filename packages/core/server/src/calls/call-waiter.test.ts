import assert from "node:assert/strict";
import { test } from "node:test";
import type { UnaryCall } from "@kvorum/http2";
import { RequestError } from "@kvorum/proto";
import type { ApplyOutcome } from "@kvorum/store";
import type { RequestTiming } from "../metrics/request-timing.ts";
import { CallWaiter } from "./call-waiter.ts";
import { ResponseHeaders } from "./response-header.ts";

const APPLIED: ApplyOutcome = {
  requestField: 6,
  requestId: 1n,
  response: null,
  error: null,
  confChange: null,
  raiseNoSpace: false,
  compaction: null,
  keyspace: null,
  fault: null,
  isReplay: false,
};
const RESPONSE = { revision: 9, body: new Uint8Array(0) };

function make() {
  const told: string[] = [];
  const waiting: { readonly revision: number; readonly done: () => void }[] = [];
  const waiter = new CallWaiter(
    {
      headers: new ResponseHeaders({ clusterId: 1n, memberId: 1n }),
      redirects: { redirect: () => assert.fail("nothing is redirected") },
      replica: {
        largeReads: { serve: (_request, { ended }) => ended(new RequestError("TooManyRequests")) },
        maintenance: { whenCompacted: (revision, done) => void waiting.push({ revision, done }) },
      },
      fail: assert.ifError,
      store: { appliedTerm: 1 },
      nowMs: 0,
      timing: { proposal: () => {} } as unknown as RequestTiming,
    },
    {
      respondJoined: () => void told.push("responded"),
      fail: (_status: number, message: string) => void told.push(message),
    } as unknown as UnaryCall,
    ...([6, 0] as const),
  );
  return { waiter, told, waiting };
}

test("settled() responds to a physical compaction after the deletions finish, even if the revision was already compacted", () => {
  const { message } = new RequestError("Compacted");
  for (const [outcome, expected] of [
    [{ response: RESPONSE }, "responded"],
    [{ error: new RequestError("Compacted") }, message],
  ] as const) {
    const { waiter, told, waiting } = make();
    waiter.settled({ ...APPLIED, ...outcome, compaction: { revision: 5, isPhysical: true } });
    assert.deepEqual([told, waiting[0]?.revision], [[], 5]);
    waiting[0]!.done();
    assert.deepEqual(told, [expected]);
  }
});

test("settled() responds immediately if there are no deletions to wait for", () => {
  const error = new RequestError("FutureRev");
  for (const [outcome, expected] of [
    [{ response: RESPONSE }, "responded"],
    [{ response: RESPONSE, compaction: { revision: 5, isPhysical: false } }, "responded"],
    [{ error, compaction: { revision: 50, isPhysical: true } }, error.message],
  ] as const) {
    const { waiter, told, waiting } = make();
    waiter.settled({ ...APPLIED, ...outcome });
    assert.deepEqual([told, waiting.length], [[expected], 0]);
  }
});

test("a stored write whose deferred reads fail is not reported as rejected", () => {
  const { waiter, told } = make();
  waiter.settled({ ...APPLIED, response: { ...RESPONSE, deferred: { reads: [], layout: [] } } });
  assert.deepEqual(told, [new RequestError("Timeout").message]);
});
