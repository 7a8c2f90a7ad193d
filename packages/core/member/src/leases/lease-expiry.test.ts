import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { Store } from "@kvorum/store";
import { LeaseExpiry } from "./lease-expiry.ts";

test("leases that expire together are revoked in one proposal, once a quorum confirms leadership", () => {
  const time = new FakeTime();
  // Leases that were granted again under their old IDs while leadership was being confirmed.
  const alive = new Set<bigint>([2n]);
  const proposals: { readonly count: number; readonly isUrgent: boolean | undefined }[] = [];
  const confirmations: (() => void)[] = [];
  const expiry = new LeaseExpiry({
    store: {
      auth: { rootCaller: null },
      lessor: {
        takeExpired: (nowMs: number) => (nowMs % 1000 === 500 ? [1n, 2n, 3n] : []),
        isExpired: (id: bigint) => !alive.has(id),
      },
    } as unknown as Pick<Store, "auth" | "lessor">,
    reads: { whileLeading: (confirmed) => void confirmations.push(confirmed) },
    proposer: {
      proposeAllAsLeader: (encoders, options) => {
        for (const encode of encoders) assert.ok(encode({ prefix: 1, low: 2 }).length > 0);
        proposals.push({ count: encoders.length, isUrgent: options?.isUrgent });
        return true;
      },
    },
    checkpoints: { writeDue: () => {} },
    isUrgent: true,
    clock: time,
    timers: time,
    guarded: (action) => action(),
  });
  expiry.start();
  time.advance(2000);
  assert.deepEqual([confirmations.length, proposals.length], [2, 0]);
  confirmations[0]!();
  assert.deepEqual(proposals, [{ count: 2, isUrgent: true }]);
  for (const id of [1n, 3n]) alive.add(id);
  confirmations[1]!();
  assert.equal(proposals.length, 1);
  expiry.stop();
  assert.equal(time.waitingCount, 0);
});
