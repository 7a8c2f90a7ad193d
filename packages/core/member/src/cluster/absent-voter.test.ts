import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "@kvorum/store";
import { recordLog } from "../testing/fakes.ts";
import { AbsentVoter } from "./absent-voter.ts";

const member = (id: bigint, name: string, isLearner = false): Member => ({
  id,
  name,
  isLearner,
  peerUrls: [],
  clientUrls: [],
});

function site(change: {
  members?: Member[];
  isOnlyVoter?: boolean;
  hasLeader?: boolean;
  isLeader?: boolean;
  isActive?: boolean;
}) {
  const calls: string[] = [];
  const leadership = {
    isOnlyVoter: change.isOnlyVoter ?? false,
    hasLeader: change.hasLeader ?? false,
    isLeader: change.isLeader ?? false,
    configurationChanged: () => void calls.push("changed"),
  };
  const voter = new AbsentVoter({
    localId: 1n,
    members: { list: change.members ?? [member(1n, "a"), member(2n, "")] },
    node: {
      excludeVoter: (id) => void calls.push(`without ${id}`),
      campaign: () => void calls.push("campaign"),
    },
    loop: { run: (action) => action() },
    links: { isActive: () => change.isActive ?? false },
    leadership,
    logger: recordLog().log,
  });
  return { voter, calls };
}

test("a voter is absent only if it is the other one of two and has never started", () => {
  const own = member(1n, "a");
  for (const [change, expected] of [
    [{}, true],
    [{ hasLeader: true, isLeader: true }, true],
    [{ hasLeader: true }, false],
    [{ isActive: true }, false],
    [{ isOnlyVoter: true }, false],
    [{ members: [own, member(2n, "b")] }, false],
    [{ members: [member(1n, ""), member(2n, "")] }, false],
    [{ members: [own, member(2n, ""), member(3n, "c")] }, false],
    [{ members: [own, member(2n, ""), member(3n, "c", true)] }, true],
    [{ members: [own, member(2n, "", true)] }, false],
  ] as const) {
    const options = change as Parameters<typeof site>[0];
    assert.equal(site(options).voter.is(2n), expected, JSON.stringify(Object.keys(change)));
  }
  assert.equal(site({}).voter.is(1n), false, "the local member is never absent");
});

test("excludeVoter() makes this member campaign as the only voter", () => {
  const { voter, calls } = site({});
  voter.excludeVoter(2n);
  assert.deepEqual(calls, ["without 2", "campaign", "changed"]);
});
