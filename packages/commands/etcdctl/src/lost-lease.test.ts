import assert from "node:assert/strict";
import { test } from "node:test";
import type { LeaseSession } from "@kvorum/transport";
import { unlessLost } from "./lost-lease.ts";

const leaseThat = (lost: Promise<void>) => ({ lost }) as unknown as LeaseSession;

test("unlessLost() runs the release unless the lease is lost", async () => {
  const held = leaseThat(new Promise<never>(() => {}));
  const broken = new Error("no connection");
  await assert.rejects(
    unlessLost(held, () => Promise.reject(broken)),
    broken,
  );
  await unlessLost(leaseThat(Promise.resolve()), () => assert.fail("asked for in vain"));
});

test("unlessLost() waits for a release that itself revokes the lease", async () => {
  let lose = (): void => {};
  const lost = new Promise<void>((resolve) => {
    lose = resolve;
  });
  let isRevoked = false;
  await unlessLost(leaseThat(lost), async () => {
    lose();
    await new Promise((resolve) => setImmediate(resolve));
    isRevoked = true;
  });
  assert.ok(isRevoked);
});
