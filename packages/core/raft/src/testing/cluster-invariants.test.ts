import assert from "node:assert/strict";
import { test } from "node:test";
import { createEntry, EntryType } from "../messages.ts";
import { Cluster, type SimulatedMember } from "./cluster.ts";

/** Returns three voters whose logs end at the committed index 2, in term 1. */
function threeVoters(): { cluster: Cluster; first: SimulatedMember } {
  const cluster = new Cluster();
  const voters = [1n, 2n, 3n];
  const confState = {
    voters,
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  const options = { draw: () => 0, electionTicks: 10, heartbeatTicks: 1 };
  for (const id of voters) cluster.add(id, options, confState);
  return { cluster, first: cluster.members[0]! };
}

/** Commits an entry that no other member has. */
function commitAlone({ core }: SimulatedMember, type: number): void {
  core.log.append([{ ...createEntry(type, null), Index: 3, Term: 1 }]);
  core.log.commitTo(3);
}

test("G5 fails if a quorum lacks a committed entry", () => {
  const { cluster, first } = threeVoters();
  commitAlone(first, EntryType.EntryNormal);
  assert.throws(() => cluster.checkAll(), /G5 violated/);
});

test("G5 ignores the configuration of a member that has not applied a committed change", () => {
  const { cluster, first } = threeVoters();
  commitAlone(first, EntryType.EntryConfChange);
  assert.doesNotThrow(() => cluster.checkAll());
});

test("G12 fails if a leader commits an entry of an earlier term", () => {
  const { cluster, first } = threeVoters();
  first.core.log.append([{ ...createEntry(EntryType.EntryNormal, null), Index: 3, Term: 1 }]);
  cluster.input(first, (node) => node.campaign());
  while (first.node.role !== "leader") {
    for (const member of cluster.members) if (member.node.hasReady()) cluster.handleReady(member);
    for (const message of cluster.network.splice(0)) cluster.deliver(message);
  }
  first.core.log.commitTo(3);
  assert.throws(() => cluster.check(first), /G12 violated/);
});
