import assert from "node:assert/strict";
import { test } from "node:test";
import { GRPC_REQUESTER, MEMBER_REQUESTER } from "@kvorum/base";
import { mayResubmit } from "./resubmission-rule.ts";

const REQUESTERS = {
  member: MEMBER_REQUESTER,
  gRPC: GRPC_REQUESTER,
  HTTP: { via: "http", mayHaveLeft: false },
  "half-closed": { via: "http", mayHaveLeft: true },
} as const;

for (const [cause, name, ...expected] of [
  // The last columns are for writes that are 500 ms and 501 ms old.
  ["transfer", "member", true, true],
  ["transfer", "gRPC", true, true],
  ["transfer", "HTTP", true, true],
  ["transfer", "half-closed", true, false],
  ["deposed", "member", true, true],
  ["deposed", "gRPC", false, false],
  ["deposed", "HTTP", false, false],
  ["deposed", "half-closed", false, false],
  ["lost leader", "member", true, true],
  ["lost leader", "gRPC", true, true],
  ["lost leader", "HTTP", true, false],
  ["lost leader", "half-closed", false, false],
] as const) {
  test(`resubmission: ${cause}, ${name}`, () => {
    const requester = REQUESTERS[name];
    assert.deepEqual(
      [500, 501].map((ageMs) => mayResubmit(cause, requester, ageMs)),
      expected,
    );
  });
}
