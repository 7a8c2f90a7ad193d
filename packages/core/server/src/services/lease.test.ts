import assert from "node:assert/strict";
import { test } from "node:test";
import { errorTable, etcdserverpb as pb, RequestError } from "@kvorum/proto";
import { ServedMemberAlone } from "../testing/served-member-alone.ts";

const SERVICE = "/etcdserverpb.Lease";
const grant = (member: ServedMemberAlone, ID: bigint) =>
  member.call(`${SERVICE}/LeaseGrant`, pb.encodeLeaseGrantRequest({ ID, TTL: 60 }));
const lookUp = (member: ServedMemberAlone, ID: bigint) =>
  member.call(`${SERVICE}/LeaseTimeToLive`, pb.encodeLeaseTimeToLiveRequest({ ID }));

test("a grant keeps the client's ID and TTL, and gets an ID if it has none", async () => {
  const member = new ServedMemberAlone();
  member.fake.nextLeaseId = () => 9n;
  for (const [requested, expected] of [
    [7n, 7n],
    [0n, 9n],
  ] as const) {
    await grant(member, requested);
    const { messages } = await lookUp(member, expected);
    const { ID, TTL, grantedTTL } = pb.decodeLeaseTimeToLiveResponse(messages[0]!);
    assert.deepEqual([ID, TTL, grantedTTL], [expected, 60, 60]);
  }
});

test("a grant fails if the quota or the heap is full", async () => {
  for (const [full, code] of [
    [{ admitWrite: () => false }, "NoSpace"],
    [{ heap: { admits: () => false } }, "MemoryExhausted"],
  ] as const) {
    const member = new ServedMemberAlone();
    Object.assign(member, full);
    assert.deepEqual(
      [(await grant(member, 1n)).errorText, member.fake.effects],
      [errorTable[code].text, 0],
    );
  }
});

test("a lookup reports TTL -1 for an unknown lease, and not after another error", async () => {
  const member = new ServedMemberAlone();
  const failWith = (error: RequestError) => {
    member.fake.leases.timeToLive = () => Promise.reject(error);
    return lookUp(member, 1n);
  };
  const { messages } = await failWith(new RequestError("LeaseNotFound"));
  assert.equal(pb.decodeLeaseTimeToLiveResponse(messages[0]!).TTL, -1);
  assert.equal((await failWith(new RequestError("Timeout"))).errorText, errorTable.Timeout.text);
});

test("a learner rejects a keep-alive stream", async () => {
  const member = new ServedMemberAlone();
  member.fake.leadership.isLearner = true;
  const { errorText } = await member.call(`${SERVICE}/LeaseKeepAlive`, new Uint8Array());
  assert.equal(errorText, errorTable.NotSupportedForLearner.text);
});

test("a lookup is wanted and can be redirected until it finishes", async (t) => {
  const member = new ServedMemberAlone();
  const track = t.mock.method(member.redirects, "track").mock;
  const untrack = t.mock.method(member.redirects, "untrack").mock;
  member.fake.leases.timeToLive = (_, isWanted) =>
    Promise.reject(new RequestError(isWanted() ? "LeaseNotFound" : "Canceled"));
  assert.equal((await lookUp(member, 1n)).errorText, "");
  assert.deepEqual(
    [track.calls[0]!.arguments[1], untrack.callCount()],
    [{ kind: "lease lookup" }, 1],
  );
  member.redirects.takes = () => true;
  assert.deepEqual((await lookUp(member, 1n)).messages, []);
});

test("the list of leases includes every grant that was committed before the call", async () => {
  const member = new ServedMemberAlone();
  member.fake.reads.canReadNow = false;
  member.afterReadIndex = (callback) => void grant(member, 7n).then(() => callback(null));
  const { messages } = await member.call(`${SERVICE}/LeaseLeases`, new Uint8Array());
  assert.deepEqual(pb.decodeLeaseLeasesResponse(messages[0]!).leases, [{ ID: 7n }]);
});
