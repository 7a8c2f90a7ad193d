import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestIds } from "./request-ids.ts";

test("RequestIds prefixes IDs with the member ID's low 16 bits and starts the counter at one", () => {
  const ids = new RequestIds(0x8e9e05c52164694dn, 0xa1f843e8a3);
  assert.equal(ids.next(), 0x694da1f843e8a301n);
  assert.equal(ids.next(), 0x694da1f843e8a302n);
});

test("RequestIds generates positive lease IDs", () => {
  const ids = new RequestIds(0xffffn, 5);
  for (let i = 0; i < 600; i++) assert.ok(ids.nextLeaseId() > 0n);
});
