import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "@kvorum/base/testing";
import { decideAdmission, type HttpMessage } from "./admission.ts";

const KIB = 1 << 10;
const MIB = 1 << 20;

/** A budget of 32 MiB. The first three columns are its state, and the others are `COLUMNS`. */
const TABLE = `
| Outside the reserve, MiB | In the reserve, MiB | Queue | Small | Medium | Large | Events | Large, new address |
|--:|--:|---|---|---|---|---|---|
| 31 | 0 | no | budget | budget | budget | budget | budget |
| 23 | 8 | no | budget | budget | budget | budget | budget |
| 31 | 0 | yes | exempt | reserve | wait | budget | budget |
| 31 | 1 | no | exempt | reserve | wait | budget | budget |
| 32 | 0 | no | exempt | reserve | wait | budget | budget |
| 39 | 7 | yes | exempt | reserve | wait | budget | budget |
| 39 | 8 | yes | exempt | wait | wait | budget | budget |
| 40 | 7 | yes | exempt | reserve | wait | reserve | budget |
| 40 | 8 | yes | exempt | wait | wait | wait | budget |
| 47 | 8 | yes | exempt | wait | wait | wait | budget |
| 48 | 7 | yes | exempt | reserve | wait | reserve | wait |
| 48 | 8 | yes | exempt | wait | wait | wait | wait |
`;

const sized = (bytes: number): HttpMessage => ({ kind: "sized", bytes });
const event = (bytes: number): HttpMessage => ({ kind: "event", bytes });

const COLUMNS: readonly { messages: readonly HttpMessage[]; isNewAddress?: boolean }[] = [
  { messages: [sized(0), sized(16 * KIB - 1)] },
  { messages: [sized(16 * KIB), sized(256 * KIB - 1), { kind: "unsized", bytes: 4 * MIB }] },
  { messages: [sized(256 * KIB), sized(100 * MIB)] },
  { messages: [event(16 * KIB), event(100 * MIB)] },
  { messages: [sized(256 * KIB), sized(100 * MIB)], isNewAddress: true },
];

for (const row of TABLE.trim().split("\n").slice(2)) {
  const [outside, reserve, queue, ...expected] = row.slice(2, -2).split(" | ");
  test(`${outside} MiB outside the reserve, ${reserve} MiB in it, queue: ${queue}`, () => {
    const state = {
      maxBytes: 32 * MIB,
      heldBytes: (Number(outside) + Number(reserve)) * MIB,
      reserveBytes: Number(reserve) * MIB,
      isBehindOthers: queue === "yes",
    };
    for (const [at, { messages, isNewAddress = false }] of COLUMNS.entries())
      for (const message of messages) {
        const admission = decideAdmission(message, { ...state, isNewAddress });
        assert.equal(admission, expected[at], JSON.stringify({ ...message, isNewAddress }));
      }
    assert.notEqual(
      decideAdmission(event(16 * KIB - 1), { ...state, isNewAddress: false }),
      "wait",
    );
  });
}

test("the specification has the same table", () => {
  const page = join(repositoryRoot, "docs/spec/overload.md");
  assert.ok(readFileSync(page, "utf8").includes(TABLE));
});
