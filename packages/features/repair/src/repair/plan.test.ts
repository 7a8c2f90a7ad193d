import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerState } from "../recover/objection.ts";
import type { SourceFacts } from "../sources/source.ts";
import { choosePlan, type Evidence, needsSources } from "./plan.ts";

const local = { id: 1n, name: "a", peerUrls: [], clientUrls: [], isLearner: false };
const at = (index: number, term = 3) => ({ index, term });
const peer = (
  name: string,
  state: PeerState["state"],
  last: PeerState["last"] = null,
): PeerState => ({ name, isLearner: false, state, last, error: null });
const source = (index: number, more: Partial<SourceFacts> = {}): SourceFacts => ({
  kind: "store",
  summary: "",
  index: 0,
  reach: at(index),
  losses: [],
  ...more,
});
const lost = [peer("b", "unreachable"), peer("c", "unreachable")];
const quorum = (...ends: PeerState["last"][]) =>
  ends.map((last, i) => peer(`p${i}`, "has a quorum", last));

function plan(peers: readonly PeerState[], sources = [source(100)], more: Partial<Evidence> = {}) {
  const evidence: Evidence = {
    isDamaged: true,
    local,
    members: { list: [local], isComplete: true },
    committed: at(100),
    highest: at(100),
    peers,
    areOthersLost: false,
    hasArchive: true,
    ...more,
  };
  return choosePlan(evidence, needsSources(evidence) ? sources : []);
}

function text(...args: Parameters<typeof plan>): string {
  const chosen = plan(...args);
  return "reason" in chosen ? `${chosen.kind}: ${chosen.reason}` : chosen.kind;
}

test("a replacement loses nothing only if another voter is shown to have the commit index", () => {
  assert.match(text(quorum(at(90), at(100))), /^replace: .*have a quorum.*loses nothing/);
  assert.match(text(quorum(null, at(100))), /^replace: .*loses nothing, unless they were restored/);
  assert.match(text(quorum(null, at(90))), /^replace: .*it is unknown/);
  assert.match(text(quorum(at(80), at(90))), /^stop-others: .*index 90.*index 100/);
  assert.match(text(quorum(at(80), at(90)), [source(50)]), /^replace: .*writes after index 90/);
  // Uncommitted entries of an earlier term prove nothing.
  assert.match(text(quorum(at(105, 2), at(105, 2))), /^stop-others/);
  const learner = { ...peer("d", "running", at(100)), isLearner: true };
  assert.match(text([...quorum(at(80), at(90)), learner]), /^stop-others/);
});

test("without a quorum, the plan uses the member that keeps most", () => {
  const withSurvivor = (last: PeerState["last"]) => [lost[0]!, peer("c", "running", last)];
  assert.match(text(withSurvivor(at(100))), /^recover: c /);
  assert.match(text(withSurvivor(null)), /^recover: c /);
  assert.match(text(withSurvivor(at(99))), /^stop-others/);
  assert.match(text(withSurvivor(at(99)), [source(100)], { committed: at(98) }), /^stop-others/);
  assert.match(text(withSurvivor(at(99, 4)), [source(100)], { committed: at(98) }), /^recover/);
  const partial = source(100, { kind: "readable-records", losses: ["Keys"] });
  assert.match(
    JSON.stringify(plan(withSurvivor(at(99)), [partial])),
    /"recover".*can keep some writes after index 99/,
  );
});

test("a salvage waits until no other member can be running", () => {
  assert.match(text(lost), /^undecided: the other members do not respond/);
  assert.match(
    text([peer("b", "unknown")], [source(100)], { areOthersLost: true }),
    /^undecided: b may be running/,
  );
  const hasOthers = (...args: Parameters<typeof plan>) =>
    Reflect.get(plan(...args), "hasOtherVoters");
  assert.deepEqual(
    [hasOthers(lost, [source(100)], { areOthersLost: true }), hasOthers([])],
    [true, false],
  );
});

test("a source that needs consent is only offered, and only if it keeps more", () => {
  const own = source(50);
  const chain = (index: number) =>
    source(index, { kind: "backup", needsConsent: `--chain ${index}` });
  assert.deepEqual(plan([], [own, chain(40), chain(90)]), {
    kind: "salvage",
    source: own,
    options: ["--chain 90"],
    hasOtherVoters: false,
  });
  assert.equal(plan([], [chain(90)]).kind, "none");
  assert.throws(
    () => plan([], [source(50, { proved: { index: 51, revision: 1 } })]),
    /claims more/,
  );
});

test("an older copy is replaced only by a quorum that is not behind it", () => {
  const kindOf = (peers: readonly PeerState[]) => plan(peers, [], { isDamaged: false }).kind;
  assert.equal(kindOf(quorum(at(200), at(200))), "replace");
  assert.equal(kindOf(quorum(at(90), at(90))), "start");
  assert.equal(kindOf([lost[0]!, peer("c", "running", at(200))]), "start");
});

test("a Go member is replaced without --join", () => {
  const steps = JSON.stringify(plan(quorum(null, null), [], { isGo: true }));
  assert.match(steps, /member remove 1.*member add a /);
  assert.doesNotMatch(steps, /--join|kvorum init/);
  assert.match(JSON.stringify(plan([], [], { isGo: true })), /etcdctl snapshot restore/);
});

test("half of the voters are not a quorum", () => {
  const running = (name: string) => peer(name, "running", at(100));
  assert.match(text([running("b"), running("c"), peer("d", "unreachable")]), /^recover/);
  assert.match(text([running("b"), running("c"), running("d")]), /^replace/);
});

test("a source that needs consent is no reason to stop the other members", () => {
  const unproved = source(100, { kind: "backup", needsConsent: "--chain" });
  assert.match(text(quorum(at(80), at(90)), [unproved]), /^replace/);
});

test("learners and an incomplete member list do not prove that no other voter exists", () => {
  const members = { list: [local], isComplete: false };
  assert.match(text([], [source(100)], { members }), /^undecided: the member list is incomplete/);
  assert.match(text([], [source(100)], { local: { ...local, isLearner: true } }), /^undecided/);
  const learner = (name: string) => ({ ...peer(name, "running", at(100)), isLearner: true });
  assert.match(text([learner("b"), learner("c")]), /^recover/);
  assert.equal(text([{ ...learner("b"), state: "unreachable" }]), "salvage");
});
