import assert from "node:assert/strict";
import { test } from "node:test";
import { type Caller, Calls, Problem } from "@kvorum/feature-kit";
import { discardLease } from "./leases.ts";

test("a discarded lease is revoked as the same user, independently of the client's connection", async () => {
  const opened: unknown[] = [];
  const host = {
    config: { maxRequestBytes: 1 },
    openCall(path: string, { identity, sender }: Caller) {
      opened.push([path, identity, sender]);
      return { unary: () => Promise.resolve(new Uint8Array()) };
    },
  };
  const calls = new Calls(host as unknown as Calls["host"], {
    address: "",
    identity: { user: "alice" },
    sender: { via: "http", isGone: true, mayHaveLeft: true, markDeferred() {} },
  });
  calls.cancel(new Problem("Canceled"));
  await discardLease(calls, 7n);
  assert.deepEqual(opened, [["/etcdserverpb.Lease/LeaseRevoke", { user: "alice" }, undefined]]);
});
