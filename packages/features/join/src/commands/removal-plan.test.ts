import assert from "node:assert/strict";
import { test } from "node:test";
import { planRemoval } from "./removal-plan.ts";

/** Each word is a member's name, followed by marks: `-` target, `!` unhealthy, `*` leader, `?` learner. */
function plan(members: string): string {
  const states = members.split(" ").map((word) => ({
    id: "0",
    name: word[0]!,
    isTarget: word.includes("-"),
    isHealthy: !word.includes("!"),
    isLeader: word.includes("*"),
    isLearner: word.includes("?"),
  }));
  return planRemoval(states)
    .map(({ name }) => name)
    .join(" ");
}

test("learners go first, then unhealthy voters, and the leader last", () => {
  assert.equal(plan("a b c*- d- e!- f?-"), "f e d c");
});

test("a dead voter can be removed while another one is dead", () => {
  assert.equal(plan("a* b c d! e!-"), "e");
});

test("an unsafe removal is rejected", () => {
  assert.throws(() => plan("a*- b?"), /no voter would remain/);
  assert.throws(() => plan("a b!- c!-"), /no quorum; unhealthy: b, c/);
  assert.throws(() => plan("a* b c! d- e-"), /unhealthy voters first: c/);
});
