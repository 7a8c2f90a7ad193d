/** The storms of the benchmark in short form, on fake time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { GRPC_REQUESTER } from "@kvorum/base";
import { FakeTime, testSeeds, unservedAfterStorm } from "@kvorum/base/testing";
import { MAX_CONCURRENT_PASSWORDS, MAX_WAITING_PASSWORD_BYTES } from "./auth/limits.ts";
import { Passwords } from "./auth/passwords.ts";
import { ConnectionStarts } from "./tls/connection-starts.ts";

const COST_MS = 10;

function handshakeStorm(seed: number, keepsOrder: boolean): Promise<number> {
  const time = new FakeTime();
  // An event-loop iteration lasts until the handshakes that it started are computed.
  let idleAtMs = 0;
  const busyMs = (): number => Math.max(0, idleAtMs - time.monotonicMs());
  const timers = {
    after: (delayMs: number, callback: () => void) => time.after(delayMs, callback),
    soon: (callback: () => void) => time.after(busyMs(), callback),
  };
  const starts = new ConnectionStarts({ clock: time, timers }, { minCostMs: COST_MS, keepsOrder });
  return unservedAfterStorm({ time, seed, costMs: COST_MS }, (attempt) => {
    const start = (): void => {
      idleAtMs = time.monotonicMs() + busyMs() + COST_MS;
      time.after(busyMs(), attempt.respond);
    };
    starts.run({ start, hasLeft: () => !attempt.isOpen });
  });
}

for (const seed of testSeeds("3")) {
  test(`a storm of handshakes ends, unless they start in arrival order (seed ${seed})`, async () => {
    assert.equal(await handshakeStorm(seed, false), 0);
    assert.notEqual(await handshakeStorm(seed, true), 0);
  });

  for (const users of ["one user", "distinct users", "HTTP/1.1 clients"]) {
    test(`a storm of logins as ${users} ends (seed ${seed})`, async () => {
      const time = new FakeTime();
      const hashMs = COST_MS * MAX_CONCURRENT_PASSWORDS;
      const verify = () =>
        new Promise<boolean>((resolve) => time.after(hashMs, () => resolve(true)));
      const loop = { clock: time, timers: time };
      const passwords = new Passwords({ hash: async () => "", verify }, loop);
      const unserved = await unservedAfterStorm({ time, seed, costMs: COST_MS }, (attempt) => {
        const hash = users === "one user" ? "hash" : `hash ${attempt.client}`;
        const httpCall = { isOpen: true, requester: { via: "http" as const, mayHaveLeft: false } };
        attempt.onTimeout = () => {
          httpCall.requester.mayHaveLeft = true;
        };
        const call =
          users === "HTTP/1.1 clients"
            ? httpCall
            : Object.assign(attempt, { requester: GRPC_REQUESTER });
        void passwords.verify("pw", hash, call).then((isRight) => isRight && attempt.respond());
      });
      assert.equal(unserved, 0);
    });
  }
}

test("a full password queue rejects a half-closed caller instead of a new one", async () => {
  const time = new FakeTime();
  const hash = () => new Promise<string>((resolve) => time.after(COST_MS, () => resolve("hash")));
  const passwords = new Passwords(
    { hash, verify: async () => true },
    { clock: time, timers: time },
  );
  for (let i = 0; i < MAX_CONCURRENT_PASSWORDS; i++)
    void passwords.hash("", { isOpen: true, requester: GRPC_REQUESTER });
  const heldBytes = MAX_WAITING_PASSWORD_BYTES / 2;
  const results = [false, true, false, false].map((mayHaveLeft) =>
    passwords
      .hash("", { isOpen: true, requester: { via: "http", mayHaveLeft }, heldBytes })
      .catch(({ code }) => code),
  );
  await time.advanceSettled(10 * COST_MS);
  assert.deepEqual(await Promise.all(results), [
    "hash",
    "TooManyRequests",
    "hash",
    "TooManyRequests",
  ]);
  assert.deepEqual(passwords.usage, { bytes: 0, slots: 0 });
});
