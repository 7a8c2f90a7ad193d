import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { keyIdOf, RECORD_ROLES } from "@kvorum/feature-kit";
import { Ca } from "../x509/ca.ts";
import { validFor } from "../x509/validity.ts";
import { type RevocationHost, RevokedKeys } from "./revoked-keys.ts";

const validity = validFor(1, Date.UTC(2030, 0, 1));
const ca = await Ca.create("CA", validity);
const issue = async () =>
  (await ca.issue({ label: "app", commonName: "app", hosts: [] }, validity)).certificate;
const [leaked, other] = [await issue(), await issue()];

function member() {
  const rechecks: PromiseWithResolvers<void>[] = [];
  const failures: unknown[] = [];
  let keyPermission: { key: Uint8Array }[] | null = null;
  const replica = {
    authRevision: 1,
    role: (name: string) =>
      name === RECORD_ROLES.revocations && keyPermission ? { keyPermission } : undefined,
  };
  const keys = new RevokedKeys({
    replica: replica as RevocationHost["replica"],
    recheckConnections: () => rechecks[rechecks.push(Promise.withResolvers()) - 1]!.promise,
    reportFailure: (_source, error) => failures.push(error),
  });
  const store = (...revoked: (typeof leaked)[]) => {
    keyPermission = revoked.map((one) => ({ key: Buffer.from(keyIdOf(one)) }));
    replica.authRevision++;
  };
  return { keys, store, rechecks, failures };
}

test("a revocation applies to every certificate of the key, and to no other", async () => {
  const { keys, store } = member();
  assert.equal(keys.rule(), null);
  store(leaked);
  const rule = keys.rule()!;
  for (const one of [leaked, await ca.renew(leaked, validity)])
    assert.match(rule(one)!, /is revoked/);
  assert.equal(rule(other), null);
  store(leaked);
  assert.equal(keys.rule(), rule);
  store(other);
  assert.equal(keys.rule()!(leaked), null);
  assert.match(keys.rule()!(other)!, /is revoked/);
  store();
  assert.equal(keys.rule(), null);
});

test("a revocation is reported as enforced only after the connections were rechecked", async () => {
  const { keys, store, rechecks, failures } = member();
  assert.equal(keys.enforcedRevision(), 1);
  store(leaked);
  assert.deepEqual([keys.enforcedRevision(), keys.enforcedRevision(), rechecks.length], [0, 0, 1]);
  store(leaked, other);
  rechecks[0]!.resolve();
  await setImmediate();
  assert.equal(keys.enforcedRevision(), 0);
  rechecks[1]!.reject("failure");
  await setImmediate();
  assert.deepEqual([keys.enforcedRevision(), failures], [0, ["failure"]]);
  rechecks[2]!.resolve();
  await setImmediate();
  assert.equal(keys.enforcedRevision(), 3);
});
