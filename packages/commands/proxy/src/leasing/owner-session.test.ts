import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { Logger } from "@kvorum/telemetry";
import { ClientError } from "@kvorum/transport";
import { OWNER_LEASE_SECONDS, OWNER_RETRY_MS } from "../limits.ts";
import { OwnerSession } from "./owner-session.ts";

const LIFE_MS = OWNER_LEASE_SECONDS * 1000;

function start() {
  const time = new FakeTime();
  const state = { granted: 0n, revoked: [] as bigint[], lostCount: 0, responseMs: 0, ttl: 60 };
  const delayed = async <Response>(respond: () => Response): Promise<Response> => {
    await new Promise<void>((resolve) => {
      time.after(state.responseMs, resolve);
    });
    return respond();
  };
  const session = new OwnerSession({
    clock: time,
    timers: time,
    log: Logger.create({ level: "fatal", format: "json", sinks: [], clock: time }),
    onLost: () => {
      state.lostCount++;
    },
    onRenewed: async () => {},
    cluster: {
      grantLease: () => delayed(() => ({ id: ++state.granted, ttlSeconds: OWNER_LEASE_SECONDS })),
      renewLease: () =>
        delayed(() => {
          if (state.ttl >= 0) return state.ttl;
          const text = "unreachable";
          throw new ClientError({
            code: "Other",
            status: 14,
            description: text,
            message: text,
            outcome: "may have happened",
          });
        }),
      revokeLease: async (id) => void state.revoked.push(id),
    },
  });
  void session.run();
  return { time, state, session };
}

test("a lease is trusted for less than its TTL, measured from when the request was sent", async () => {
  const { time, state, session } = start();
  await time.advanceSettled(0);
  assert.ok(session.isAlive);
  state.responseMs = 15_000;
  await time.advanceSettled(LIFE_MS / 3 + state.responseMs);
  state.ttl = -1;
  // The last successful renewal was sent after a third of the TTL.
  const endMs = LIFE_MS / 3 + LIFE_MS * 0.9;
  await time.advanceSettled(endMs - 1 - time.monotonicMs());
  assert.ok(session.isAlive);
  await time.advanceSettled(1);
  assert.ok(!session.isAlive);
  assert.equal(state.lostCount, 0, "the lease may still exist");
  state.ttl = 60;
  await time.advanceSettled(2 * state.responseMs + OWNER_RETRY_MS);
  assert.ok(session.isAlive, "it was");
  time.wallStartMs += LIFE_MS;
  assert.ok(!session.isAlive, "the host was suspended");
  await session.close();
});

test("a lost lease is replaced until the session closes", async () => {
  const { time, state, session } = start();
  await time.advanceSettled(0);
  state.ttl = 0;
  await time.advanceSettled(LIFE_MS / 3);
  assert.equal(session.lease, null);
  assert.equal(state.lostCount, 1);
  state.ttl = 60;
  await time.advanceSettled(OWNER_RETRY_MS);
  assert.equal(session.lease, 2n);
  await session.restart();
  assert.deepEqual([session.lease, state.lostCount, state.revoked], [null, 2, [2n]]);
  await time.advanceSettled(OWNER_RETRY_MS);
  assert.equal(session.lease, 3n);
  await session.close();
  await time.advanceSettled(LIFE_MS);
  assert.deepEqual([session.lease, state.granted, state.revoked], [null, 3n, [2n, 3n]]);
});
