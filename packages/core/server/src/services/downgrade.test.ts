import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { ServedMemberAlone } from "../testing/served-member-alone.ts";

const { VALIDATE, ENABLE, CANCEL } = etcdserverpb.DowngradeAction;

async function downgrade(member: ServedMemberAlone, action: number, version = ""): Promise<string> {
  const request = etcdserverpb.encodeDowngradeRequest({ action, version });
  const record = await member.call("/etcdserverpb.Maintenance/Downgrade", request);
  if (record.status !== 0) return record.errorText;
  const response = etcdserverpb.decodeDowngradeResponse(record.messages[0]!);
  assert.ok(response.header != null);
  return `cluster ${response.version}`;
}

async function infoOf(member: ServedMemberAlone): Promise<etcdserverpb.DowngradeInfo | null> {
  const record = await member.call("/etcdserverpb.Maintenance/Status", new Uint8Array(0));
  return etcdserverpb.decodeStatusResponse(record.messages[0]!).downgradeInfo;
}

test("Downgrade allows only the previous minor version, and one downgrade at a time", async () => {
  const member = new ServedMemberAlone();
  const { members } = member.store;
  const unknown = "etcdserver: cluster version not found during downgrade";
  assert.equal(await downgrade(member, VALIDATE, "3.6"), unknown);
  members.setClusterVersion("3.7.0");

  const wrongFormat = "etcdserver: wrong downgrade target version format";
  for (const version of ["", "3", "v3.6", "3.6.0.0", "3.x"]) {
    assert.equal(await downgrade(member, VALIDATE, version), wrongFormat, version);
    assert.equal(await downgrade(member, ENABLE, version), wrongFormat, version);
  }
  const invalid = "etcdserver: invalid downgrade target version";
  for (const version of ["3.7", "3.5", "3.8.0", "2.6.0"]) {
    assert.equal(await downgrade(member, ENABLE, version), invalid, version);
  }
  assert.equal(await downgrade(member, 3), "etcdserver: unknown method");
  assert.equal(await downgrade(member, VALIDATE, "3.6"), "cluster 3.7");
  assert.equal(members.downgradeTarget, null);
  assert.deepEqual(await infoOf(member), { enabled: false, targetVersion: "" });

  assert.equal(await downgrade(member, ENABLE, "3.6.9"), "cluster 3.7");
  assert.equal(members.downgradeTarget, "3.6.0");
  assert.deepEqual(await infoOf(member), { enabled: true, targetVersion: "3.6.0" });
  const inProcess = "etcdserver: cluster has a downgrade job in progress";
  assert.equal(await downgrade(member, VALIDATE, "3.6"), inProcess);
  assert.equal(await downgrade(member, ENABLE, "3.6"), inProcess);

  assert.equal(await downgrade(member, CANCEL), "cluster 3.7");
  assert.equal(members.downgradeTarget, null);
  assert.deepEqual(member.loggedErrors, []);
  assert.equal(await downgrade(member, CANCEL), "cluster 3.7");
});

test("a cancellation that fails is reported", async () => {
  const member = new ServedMemberAlone();
  member.store.members.setClusterVersion("3.7.0");
  await downgrade(member, ENABLE, "3.6");
  const error = new RequestError("Timeout");
  member.propose = (_field, _request, settled) => settled(error, null);
  assert.equal(await downgrade(member, CANCEL), error.message);
  member.afterReadIndex = (callback) => callback(error);
  assert.equal(await downgrade(member, CANCEL), error.message);
  assert.equal(member.store.members.downgradeTarget, "3.6.0");
});
