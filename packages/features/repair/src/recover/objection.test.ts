import assert from "node:assert/strict";
import { test } from "node:test";
import { objectionTo, type PeerState } from "./objection.ts";

/** Members 1 to 3 are voters, and 4 and 5 are learners. Peers are unreachable by default. */
function objection(
  memberId: bigint,
  states: Record<string, Partial<PeerState>>,
  clusterVersion: string | null = null,
) {
  const members = [1n, 2n, 3n, 4n, 5n].map((id) => ({
    id,
    name: `m${id}`,
    isLearner: id > 3n,
    peerUrls: [],
    clientUrls: [],
  }));
  const last = { term: 3, index: 50 };
  const peers = members
    .filter(({ id }) => id !== memberId)
    .map(
      (member): PeerState => ({
        ...member,
        state: "unreachable",
        last: null,
        error: null,
        ...states[member.name],
      }),
    );
  return objectionTo(
    { clusterId: 9n, memberId, members, last, term: 3, committedIndex: 48, clusterVersion },
    peers,
  );
}

const running = { state: "running", last: { term: 3, index: 50 } } as const;

test("a recovery needs the loss of a majority of the voters", () => {
  assert.equal(objection(1n, { m4: running, m5: running }), null);
  assert.equal(objection(4n, { m1: running }), null);
  assert.match(objection(1n, { m2: running })!, /2 of 3 voters survive/);
  assert.match(objection(4n, { m1: running, m2: running })!, /2 of 3 voters survive/);
  assert.match(objection(4n, { m5: { state: "has a quorum" } })!, /m5 confirms a quorum/);
  assert.match(objection(4n, { m1: { state: "unknown" } })!, /m1 may be running/);
  assert.match(objection(6n, {})!, /was removed/);
});

test("a cluster version that startup would reject prevents a recovery", () => {
  assert.deepEqual([objection(1n, {}, "3.5.0"), objection(1n, {}, "3.7.0")], [null, null]);
  assert.match(objection(1n, {}, "3.8.0")!, /cluster version is 3\.8\.0/);
});

test("a running member that does not report its log must be stopped and compared first", () => {
  assert.match(objection(4n, { m1: { ...running, last: null } })!, /m1 .* may have a newer log/);
});

test("the last term decides which survivor is ahead, and then the last index", () => {
  const against = (term: number, index: number) =>
    objection(4n, { m5: { ...running, last: { term, index } } });
  assert.deepEqual([against(2, 90), against(3, 50)], [null, null]);
  for (const text of [against(3, 51), against(4, 49)]) assert.match(text!, /m5 has a newer log/);
});
