import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FakeTime } from "@kvorum/base/testing";
import { type Client, ClientError } from "@kvorum/transport";
import { LeaseRenewals } from "./lease-renewals.ts";

/** Waits long enough for a stream to close, and for any immediate retries to run. */
async function settle(): Promise<void> {
  for (let i = 0; i < 10; i++) await setImmediate();
}

function renewalsOver(next: () => Promise<unknown>) {
  let streamsCount = 0;
  const stream = { send() {}, cancel() {}, [Symbol.asyncIterator]: () => ({ next }) };
  const client = {
    closing: new AbortController().signal,
    stream: async () => {
      streamsCount++;
      return stream;
    },
  } as unknown as Client;
  const time = new FakeTime();
  const renewals = new LeaseRenewals({ client, token: "", timers: time });
  return { renewals, time, streamsCount: () => streamsCount };
}

test("rejected renewals are retried after a delay, but only while a caller is waiting", async () => {
  const rejection = {
    status: 14,
    description: "no",
    message: "no",
    outcome: "did not happen",
  } as const;
  const { renewals, time, streamsCount } = renewalsOver(() =>
    Promise.reject(new ClientError({ code: "Other", ...rejection })),
  );
  const renewal = renewals.renew(7n);
  await settle();
  assert.equal(streamsCount(), 1);
  time.advance(1000);
  await settle();
  assert.equal(streamsCount(), 2);
  renewals.close();
  time.advance(1000);
  await assert.rejects(renewal, ClientError);
  assert.equal(streamsCount(), 2);
});

test("renewal streams that close immediately are reopened with the same delay, however many clients wait", async () => {
  const { renewals, time, streamsCount } = renewalsOver(async () => ({ done: true }));
  const ends: Promise<void>[] = [];
  for (let id = 1n; id <= 5n; id++) {
    ends.push(assert.rejects(renewals.renew(id), ClientError));
    await settle();
  }
  assert.equal(streamsCount(), 1);
  time.advance(1000);
  await settle();
  assert.equal(streamsCount(), 2);
  renewals.close();
  time.advance(1000);
  await Promise.all(ends);
});

test("renewals that arrive while a request is in flight share the next request", async () => {
  let respond = (_TTL: number): void => {};
  const { renewals } = renewalsOver(
    () =>
      new Promise((resolve) => {
        respond = (TTL) => resolve({ done: false, value: { ID: 7n, TTL } });
      }),
  );
  const first = renewals.renew(7n);
  await settle();
  const later = [renewals.renew(7n), renewals.renew(7n)];
  for (const ttl of [60, 0]) {
    await settle();
    respond(ttl);
  }
  const responses = await Promise.all([first, ...later]);
  assert.deepEqual(
    responses.map(({ TTL }) => TTL),
    [60, 0, 0],
  );
});

test("a lease can be renewed again after a response, and after a failure", async () => {
  let read = Promise.withResolvers<unknown>();
  const { renewals } = renewalsOver(() => {
    read = Promise.withResolvers();
    return read.promise;
  });
  const renew = async (finish: () => void): Promise<unknown> => {
    let outcome: unknown = "pending";
    renewals.renew(7n).then(
      ({ TTL }) => (outcome = TTL),
      ({ message }) => (outcome = message),
    );
    await settle();
    finish();
    await settle();
    return outcome;
  };
  const respond = () => read.resolve({ done: false, value: { ID: 7n, TTL: 60 } });
  const outcomes = [];
  for (const finish of [respond, respond, () => read.reject(new Error("denied")), respond])
    outcomes.push(await renew(finish));
  assert.deepEqual(outcomes, [60, 60, "denied", 60]);
});
