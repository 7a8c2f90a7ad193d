import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import type { MemberReport, PublishedStatus } from "@kvorum/server/extension";
import { defragClearance } from "./defrag-order.ts";

type Description =
  "unsupported" | "unreachable" | "idle" | "queued" | "defragment" | Partial<PublishedStatus>;

/** `members` describes the members with IDs 1, 2 and so on. Member 1 is the leader. */
function clearance(
  localId: number,
  members: readonly Description[],
  { isUrgent = false, queuedMs = 10_000, learnerId = 0 } = {},
) {
  const reports = members.map((description, at): MemberReport => {
    const id = at + 1;
    const member = { ...etcdserverpb.createMember(), ID: BigInt(id), isLearner: id === learnerId };
    const common = { member, isLocal: id === localId };
    if (description === "unsupported") return { ...common, state: description };
    if (description === "unreachable") return { ...common, state: description, error: "timeout" };
    const status: PublishedStatus = {
      id: String(id),
      version: "3.7.1",
      kvorumVersion: "0.3.0",
      leaderId: "1",
      leaderSilenceMs: 0,
      isServing: true,
      term: 2,
      committedIndex: 10_000,
      appliedIndex: 10_000,
      lastIndex: 10_000,
      lastTerm: 2,
      isDiskStalled: false,
      revision: 1,
      dbSizeBytes: 0,
      dbSizeInUseBytes: 0,
      quotaBytes: 0,
      sections: typeof description === "string" ? { space: { activity: description } } : {},
      ...(typeof description === "string" ? {} : description),
    };
    return { ...common, state: "reported", status };
  });
  return defragClearance(reports, { isUrgent, queuedMs });
}

test("followers proceed in the order of their IDs, and the leader last", () => {
  const all = ["queued", "queued", "queued"] as const;
  assert.deepEqual(
    [1, 2, 3].map((id) => clearance(id, all)),
    ["wait", "proceed", "wait"],
  );
  assert.equal(clearance(1, ["queued", "idle", "queued"]), "wait");
  assert.equal(clearance(3, ["queued", "idle", "queued"]), "proceed");
  assert.equal(clearance(1, ["queued", "idle", "idle"]), "proceed");
});

test("the leader gives followers time to queue, unless none runs automatic maintenance", () => {
  assert.equal(clearance(1, ["queued", "idle", "idle"], { queuedMs: 0 }), "wait");
  assert.equal(clearance(1, ["queued", {}, "unsupported"], { queuedMs: 0 }), "proceed");
});

test("a member briefly waits for one that has not yet noticed that the cluster is healthy", () => {
  const blocked = { sections: { space: { activity: "blocked", blocker: "unhealthy" } } };
  assert.equal(clearance(1, ["queued", blocked, "idle"], { queuedMs: 1000 }), "wait");
  assert.equal(clearance(1, ["queued", blocked, "idle"], { queuedMs: 4000 }), "proceed");
});

test("no member starts while another defragments, even a learner or under an alarm", () => {
  const members = ["idle", "defragment", "defragment"] as const;
  assert.equal(clearance(2, members, { isUrgent: true, learnerId: 3 }), "wait");
  assert.equal(clearance(3, members), "wait");
});

test("an unhealthy voter blocks defragmentation, unless it is urgent", () => {
  for (const third of [
    "unreachable",
    { isServing: false },
    { leaderId: "0" },
    { appliedIndex: 4999 },
  ] as const) {
    const members = ["idle", "queued", third] as const;
    assert.equal(clearance(2, members), "unhealthy", JSON.stringify(third));
    assert.equal(clearance(2, members, { isUrgent: true }), "proceed");
    assert.equal(clearance(2, members, { learnerId: 3 }), "proceed");
  }
});

test("a voter with a stalled disk postpones a defragmentation", () => {
  assert.equal(clearance(2, ["idle", "queued", { isDiskStalled: true }]), "unhealthy");
});
