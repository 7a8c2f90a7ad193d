import assert from "node:assert/strict";
import { test } from "node:test";
import type { RequestError } from "@kvorum/proto";
import type { Member } from "./member-json.ts";
import {
  checkAddMember,
  checkLastVoter,
  checkPromoteMember,
  checkRemoveMember,
  type ReconfigurationView,
} from "./reconfiguration.ts";

/**
 * Builds a cluster view with one member per letter, numbered from 1. Member 1 is the local member.
 * - S: started and active
 * - R: started and only recently connected
 * - D: started but down
 * - T: started and active, but its disk is stalled
 * - N: never started but connected
 * - X: neither started nor connected
 * - L: learner
 */
function view(letters: string): ReconfigurationView {
  const members: Member[] = [...letters].map((letter, i) => ({
    id: BigInt(i + 1),
    name: "SRDT".includes(letter) ? `m${i}` : "",
    peerUrls: [`http://m${i}:1`],
    clientUrls: [],
    isLearner: letter === "L",
  }));
  const isActive = (id: bigint) => "SNT".includes(letters[Number(id) - 1]!);
  const isConnected = (id: bigint) => "SRNT".includes(letters[Number(id) - 1]!);
  const isStalled = (id: bigint) => letters[Number(id) - 1] === "T";
  return { members, localId: 1n, isActive, isConnected, isStalled };
}

function code(error: RequestError | null): string {
  return error === null ? "ok" : error.code;
}

test("checkAddMember() requires a started and active quorum of the enlarged cluster", () => {
  const rows: [letters: string, voter: string, learner: string][] = [
    ["S", "ok", "ok"],
    ["N", "NotEnoughStarted", "ok"],
    ["SS", "ok", "ok"],
    ["SX", "NotEnoughStarted", "Unhealthy"],
    ["SN", "NotEnoughStarted", "ok"],
    ["SD", "Unhealthy", "Unhealthy"],
    ["SSS", "ok", "ok"],
    ["SSD", "Unhealthy", "Unhealthy"],
    ["SSX", "NotEnoughStarted", "Unhealthy"],
    ["SSSD", "ok", "ok"],
    ["SSSDL", "ok", "ok"],
    ["SSDD", "Unhealthy", "Unhealthy"],
    ["SL", "ok", "ok"],
  ];
  for (const [letters, voter, learner] of rows) {
    assert.equal(code(checkAddMember(view(letters), { isLearner: false })), voter, letters);
    assert.equal(code(checkAddMember(view(letters), { isLearner: true })), learner, letters);
  }
});

test("checkLastVoter() requires one remaining voter, regardless of its state", () => {
  assert.equal(code(checkLastVoter(view("S").members, 1n)), "NotEnoughStarted");
  assert.equal(code(checkLastVoter(view("SL").members, 1n)), "NotEnoughStarted");
  assert.equal(code(checkLastVoter(view("SL").members, 2n)), "ok");
  assert.equal(code(checkLastVoter(view("SX").members, 1n)), "ok");
  assert.equal(code(checkLastVoter(view("S").members, 9n)), "ok");
});

test("checkRemoveMember() requires a started and active quorum to remain", () => {
  const rows: [letters: string, id: bigint, verdict: string][] = [
    ["S", 1n, "NotEnoughStarted"],
    ["SS", 2n, "ok"],
    ["SD", 2n, "ok"],
    ["SX", 2n, "ok"],
    ["SX", 1n, "NotEnoughStarted"],
    ["SSS", 3n, "ok"],
    ["SSS", 1n, "ok"],
    ["SSD", 3n, "ok"],
    ["SSD", 2n, "Unhealthy"],
    ["SSD", 1n, "Unhealthy"],
    ["SSR", 3n, "Unhealthy"],
    ["SDR", 3n, "Unhealthy"],
    ["SDR", 2n, "ok"],
    ["SSX", 2n, "NotEnoughStarted"],
    ["SSSS", 4n, "ok"],
    ["SSSD", 3n, "ok"],
    ["SSL", 3n, "ok"],
    ["SS", 9n, "ok"],
  ];
  for (const [letters, id, verdict] of rows) {
    assert.equal(code(checkRemoveMember(view(letters), id)), verdict, `${letters} without ${id}`);
  }
});

test("checkPromoteMember() counts the learner as a started voter", () => {
  const rows: [letters: string, id: bigint, verdict: string][] = [
    ["SL", 2n, "ok"],
    ["SXL", 3n, "ok"],
    ["SXXL", 4n, "NotEnoughStarted"],
    ["SDDL", 4n, "ok"],
  ];
  for (const [letters, id, verdict] of rows) {
    assert.equal(code(checkPromoteMember(view(letters), id)), verdict, letters);
  }
});

test("a voter with a stalled disk is unhealthy, but can be removed", () => {
  for (const [letters, stalledId] of [
    ["TSS", 1n],
    ["STS", 2n],
  ] as const) {
    assert.equal(code(checkAddMember(view(letters), { isLearner: false })), "Unhealthy");
    assert.equal(code(checkRemoveMember(view(letters), 3n)), "Unhealthy");
    assert.equal(code(checkRemoveMember(view(letters), stalledId)), "ok");
  }
});

test("a stalled voter cannot be removed if the remaining voters would have no quorum", () => {
  const results = ["STD", "STSDD", "STSSD", "ST"].map((letters) =>
    code(checkRemoveMember(view(letters), 2n)),
  );
  assert.deepEqual(results, ["Unhealthy", "Unhealthy", "ok", "ok"]);
});
