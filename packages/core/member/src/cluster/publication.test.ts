import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import type { Member, Members } from "@kvorum/store";
import type { Waiter } from "../common/interfaces.ts";
import { recordLog } from "../testing/fakes.ts";
import type { MembershipSetter, SetterForm } from "./membership-format.ts";
import { Publication } from "./publication.ts";

const OWN: Member = { id: 1n, name: "", peerUrls: [], clientUrls: [], isLearner: false };

function publication() {
  const state = { members: [OWN], hasLeader: true, leads: true };
  const time = new FakeTime();
  const { log, lines } = recordLog();
  const proposed: { setter: MembershipSetter; form: SetterForm; waiter: Waiter }[] = [];
  const versions: MembershipSetter[] = [];
  const told = { published: 0, failures: [] as unknown[] };
  const part = new Publication({
    id: 1n,
    clusterId: 9n,
    name: "a",
    clientUrls: ["http://a"],
    requestTimeoutMs: 7000,
    members: {
      get: (id: bigint) => state.members.find((member) => member.id === id),
      get list() {
        return state.members;
      },
      // At this cluster version, the entry format is chosen without querying peers.
      clusterVersion: "3.7.0",
    } as unknown as Members,
    releases: { query: () => assert.fail("queried a peer") },
    clock: time,
    timers: time,
    logger: log,
    hasLeader: () => state.hasLeader,
    propose: (setter, form, waiter) => void proposed.push({ setter, form, waiter }),
    proposeAsLeader: (setter) => {
      if (state.leads) versions.push(setter);
      return state.leads;
    },
    published: () => void told.published++,
    failed: (error) => void told.failures.push(error),
  });
  const applied = (): void => proposed.at(-1)!.waiter.settled({} as never);
  return { part, state, time, lines, proposed, versions, told, applied };
}

test("a member publishes its name and URLs once, when there is a leader and it is in the member list", async () => {
  const { part, state, proposed, told, applied } = publication();
  state.hasLeader = false;
  part.start();
  state.hasLeader = true;
  state.members = [];
  part.check();
  await settled();
  assert.equal(proposed.length, 0);

  state.members = [OWN];
  part.check();
  part.check();
  await settled();
  assert.deepEqual(
    proposed.map(({ setter }) => setter),
    [{ kind: "attributes", memberId: 1n, name: "a", clientUrls: ["http://a"] }],
  );
  assert.deepEqual([part.isDone, told.published], [false, 0], "not before it is applied");
  applied();
  assert.deepEqual([part.isDone, told.published], [true, 1]);
  part.check();
  await settled();
  assert.equal(proposed.length, 1);
});

test("nothing is published before start(), although the leader is known", async () => {
  const { part, proposed } = publication();
  part.check();
  await settled();
  assert.equal(proposed.length, 0);
  part.start();
  await settled();
  assert.equal(proposed.length, 1);
});

test("a failed proposal is retried after a delay", async () => {
  const { part, time, lines, proposed } = publication();
  part.start();
  await settled();
  proposed[0]!.waiter.failed(new RequestError("Timeout"));
  assert.match(lines.at(-1)!, /^warn: failed to publish local member/);
  await time.advanceSettled(99);
  assert.equal(proposed.length, 1);
  await time.advanceSettled(1);
  await settled();
  assert.equal(proposed.length, 2);
});

test("a snapshot that contains the member's attributes completes publication", async () => {
  const { part, state, time, lines, proposed, told, applied } = publication();
  const known = { ...OWN, name: "a", clientUrls: ["http://a"] };
  state.members = [known];
  part.storeReplaced();
  assert.equal(told.published, 0, "nothing was proposed yet");
  part.start();
  await settled();
  for (const other of [
    { ...known, name: "b" },
    { ...known, clientUrls: ["http://b"] },
  ]) {
    state.members = [other];
    part.storeReplaced();
    assert.equal(told.published, 0);
  }
  state.members = [known];
  part.storeReplaced();
  assert.equal(told.published, 1);
  applied();
  assert.equal(told.published, 1, "once");
  const linesCount = lines.length;
  proposed[0]!.waiter.failed(new RequestError("Timeout"));
  await time.advanceSettled(1000);
  assert.deepEqual([proposed.length, lines.length], [1, linesCount], "the proposal is not retried");
});

test("only a leader proposes the cluster version, only while it is due, and it reports the write", async () => {
  for (const [isDue, leads, isWritten] of [
    [true, true, true],
    [false, true, false],
    [true, false, false],
  ] as const) {
    const { part, state, versions } = publication();
    state.leads = leads;
    let written = 0;
    part.proposeVersion({ version: "3.7.0", isDue: () => isDue, written: () => void written++ });
    await settled();
    assert.equal(written, isWritten ? 1 : 0);
    assert.deepEqual(versions, isWritten ? [{ kind: "version", version: "3.7.0" }] : []);
  }
});

test("nothing is proposed after stop()", async () => {
  const { part, time, proposed, versions } = publication();
  part.start();
  part.proposeVersion({ version: "3.7.0", isDue: () => true, written: () => {} });
  part.stop();
  await settled();
  part.check();
  await time.advanceSettled(1000);
  assert.deepEqual([proposed.length, versions.length], [0, 0]);

  const late = publication();
  late.part.start();
  await settled();
  late.proposed[0]!.waiter.failed(new RequestError("Timeout"));
  late.part.stop();
  await late.time.advanceSettled(1000);
  assert.equal(late.proposed.length, 1);
});
