import assert from "node:assert/strict";
import { test } from "node:test";
import { type Observation, requireDead, requireQuorum } from "./safety.ts";

const member = (id: string, changes: Partial<Observation> = {}): Observation => ({
  id,
  label: id,
  isLearner: false,
  responds: true,
  hasLeader: true,
  isLeader: false,
  links: [],
  ...changes,
});
const dead = (id: string) => member(id, { responds: false, hasLeader: false, links: null });
const leader = member("a", { isLeader: true });

test("a member is dead only if it does not respond, and no peer is connected to it", () => {
  requireDead(dead("c"), [leader, member("b", { links: ["a"] }), dead("d")]);
  assert.throws(() => requireDead(member("c", { hasLeader: false }), [leader]), /c responds/);
  assert.throws(
    () => requireDead(dead("c"), [leader, member("b", { links: ["c"] })]),
    /b is connected to c/,
  );
  assert.throws(
    () => requireDead(dead("c"), [{ ...leader, links: null }, member("b")]),
    /leader's \/metrics/,
  );
});

test("the healthy voters must be a quorum of the cluster with the new member", () => {
  requireQuorum([leader]);
  requireQuorum([leader, member("b"), { ...dead("c"), isLearner: true }]);
  requireQuorum([leader, member("b"), member("c"), dead("d")]);
  assert.throws(() => requireQuorum([dead("a")]), /needs 1 healthy/);
  assert.throws(() => requireQuorum([leader, member("b"), dead("c")]), /needs 3 .*: c$/);
  const learner = member("c", { isLearner: true });
  assert.throws(() => requireQuorum([leader, member("b", { hasLeader: false }), learner]), /: b$/);
});
