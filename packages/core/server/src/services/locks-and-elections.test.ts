import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { errorTable, etcdserverpb, GrpcStatus, v3electionpb, v3lockpb } from "@kvorum/proto";
import { AuthField, RequestField } from "@kvorum/store";
import {
  type CallRecord,
  type RecordedCall,
  ServedMemberAlone,
} from "../testing/served-member-alone.ts";

const name = utf8ToBytes("jobs");
const text = bytesToUtf8;
const LOCK = "/v3lockpb.Lock/Lock";
const ELECTION = "/v3electionpb.Election";

/** Lets pending microtasks run without advancing time. */
async function turns(): Promise<void> {
  for (let turn = 0; turn < 200; turn++) await Promise.resolve();
}

class Site {
  readonly member = new ServedMemberAlone();

  constructor(...leases: bigint[]) {
    for (const ID of leases) {
      const grant = etcdserverpb.encodeLeaseGrantRequest({ ID, TTL: 60 });
      this.member.apply(RequestField.LEASE_GRANT, grant, null);
    }
  }

  async call(path: string, request: Uint8Array): Promise<RecordedCall> {
    const record = await this.member.call(path, request);
    return record as RecordedCall;
  }

  lock(lease: bigint): Promise<RecordedCall> {
    return this.call(LOCK, v3lockpb.encodeLockRequest({ name, lease }));
  }

  campaign(lease: bigint, value: string): Promise<RecordedCall> {
    const request = { name, lease, value: utf8ToBytes(value) };
    return this.call(`${ELECTION}/Campaign`, v3electionpb.encodeCampaignRequest(request));
  }

  remove(key: string): void {
    const request = etcdserverpb.encodeDeleteRangeRequest({ key: utf8ToBytes(key) });
    this.member.apply(RequestField.DELETE_RANGE, request, null);
  }

  revoke(ID: bigint): void {
    const request = etcdserverpb.encodeLeaseRevokeRequest({ ID });
    this.member.apply(RequestField.LEASE_REVOKE, request, null);
  }

  keys(): string[] {
    const request = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
    const bytes = etcdserverpb.encodeRangeRequest(request);
    const { body } = this.member.store.range(etcdserverpb.decodeRangeRequest(bytes));
    return etcdserverpb.decodeRangeResponse(body).kvs.map(({ key }) => text(key));
  }
}

function lockKey(record: CallRecord): string {
  assert.equal(record.status, GrpcStatus.OK, record.errorText);
  return text(v3lockpb.decodeLockResponse(record.messages[0]!).key);
}

function wonLeader(record: CallRecord): v3electionpb.LeaderKey {
  assert.equal(record.status, GrpcStatus.OK, record.errorText);
  return v3electionpb.decodeCampaignResponse(record.messages[0]!).leader!;
}

function failsWith(record: CallRecord, message: string): void {
  assert.deepEqual([record.status, record.errorText], [GrpcStatus.Unknown, message]);
}

test("Lock grants the lock to callers in FIFO order", async () => {
  const site = new Site(1n, 2n, 31n);
  const first = await site.lock(1n);
  assert.equal(lockKey(first), "jobs/1");
  const second = await site.lock(2n);
  const third = await site.lock(31n);
  assert.deepEqual([second.status, third.status], [null, null]);
  site.remove("jobs/1");
  await turns();
  assert.equal(lockKey(second), "jobs/2");
  assert.equal(third.status, null);
  site.revoke(2n);
  await turns();
  assert.equal(lockKey(third), "jobs/1f");
});

test("Lock returns the same key immediately if the caller already holds the lock", async () => {
  const site = new Site(1n);
  const { revision } = site.member.store;
  assert.equal(lockKey(await site.lock(1n)), "jobs/1");
  assert.equal(lockKey(await site.lock(1n)), "jobs/1");
  assert.equal(site.member.store.revision, revision + 2, "the second call claims the key");
});

test("Lock without a lease grants one with a 60-second TTL", async () => {
  const site = new Site();
  const key = lockKey(await site.call(LOCK, v3lockpb.encodeLockRequest({ name })));
  const leaseId = BigInt(`0x${key.slice("jobs/".length)}`);
  const life = site.member.store.lessor.timeToLive(leaseId, 0);
  assert.equal(life?.grantedTtlSeconds, 60);
});

test("canceling Lock deletes the waiter key and revokes an implicitly granted lease", async () => {
  const site = new Site(1n, 2n);
  await site.lock(1n);
  const waiting = await site.lock(2n);
  const withoutLease = await site.call(LOCK, v3lockpb.encodeLockRequest({ name }));
  assert.equal(site.keys().length, 3);
  waiting.cancel();
  withoutLease.cancel();
  await turns();
  assert.deepEqual(site.keys(), ["jobs/1"]);
  assert.equal(site.member.store.lessor.list().length, 2);
});

test("a waiter is removed from the queue even if its password has changed", async () => {
  const site = new Site(1n, 2n);
  const { member } = site;
  const apply = (field: number, request: Uint8Array): void =>
    assert.equal(member.apply(field, request, member.store.auth.rootCaller).error, null);
  const user = { name: "root", hashedPassword: Buffer.from("hash(pw)").toString("base64") };
  const grant = { user: "root", role: "root" };
  apply(AuthField.USER_ADD, etcdserverpb.encodeAuthUserAddRequest(user));
  apply(AuthField.USER_GRANT_ROLE, etcdserverpb.encodeAuthUserGrantRoleRequest(grant));
  await site.lock(1n);
  apply(AuthField.ENABLE, new Uint8Array(0));
  const login = { name: "root", simpleToken: "abc" };
  const token = `abc.${member.store.appliedIndex}`;
  apply(AuthField.AUTHENTICATE, etcdserverpb.encodeInternalAuthenticateRequest(login));
  const acquire = (lease: bigint): Promise<CallRecord> => {
    const request = v3lockpb.encodeLockRequest({ name, lease });
    return member.call(LOCK, request, { metadata: { token } });
  };
  const [waiting, withoutLease] = [await acquire(2n), await acquire(0n)];
  assert.deepEqual([waiting.status, withoutLease.status, site.keys().length], [null, null, 3]);
  const change = { ...user, hashedPassword: Buffer.from("hash(new)").toString("base64") };
  apply(AuthField.USER_CHANGE_PASSWORD, etcdserverpb.encodeAuthUserChangePasswordRequest(change));
  const request = etcdserverpb.encodeDeleteRangeRequest({ key: utf8ToBytes("jobs/1") });
  apply(RequestField.DELETE_RANGE, request);
  await turns();
  for (const record of [waiting, withoutLease]) failsWith(record, errorTable.InvalidAuthToken.text);
  assert.deepEqual(site.keys(), []);
  assert.equal(member.store.lessor.list().length, 2);
});

test("Lock fails if the caller's lease is lost while waiting", async () => {
  const site = new Site(1n, 2n);
  await site.lock(1n);
  const waiting = await site.lock(2n);
  site.revoke(2n);
  site.revoke(1n);
  await turns();
  failsWith(waiting, "mutex: session is expired");
});

test("errors of local calls are returned as Unknown with their original message", async () => {
  const site = new Site();
  failsWith(await site.lock(77n), errorTable.LeaseNotFound.text);
  const unlock = await site.call("/v3lockpb.Lock/Unlock", v3lockpb.encodeUnlockRequest({}));
  failsWith(unlock, errorTable.EmptyKey.text);
});

test("Campaign elects leaders in order, and only the leader can Proclaim or Resign", async () => {
  const site = new Site(1n, 2n);
  const first = wonLeader(await site.campaign(1n, "a"));
  const second = await site.campaign(2n, "b");
  assert.equal(second.status, null);
  const value = utf8ToBytes("c");
  const proclaim = (leader: v3electionpb.LeaderKey) =>
    site.call(`${ELECTION}/Proclaim`, v3electionpb.encodeProclaimRequest({ leader, value }));
  assert.equal((await proclaim(first)).status, GrpcStatus.OK);
  failsWith(await proclaim({ ...first, rev: first.rev + 1 }), "election: not leader");
  const resign = (leader: v3electionpb.LeaderKey) =>
    site.call(`${ELECTION}/Resign`, v3electionpb.encodeResignRequest({ leader }));
  assert.equal((await resign({ ...first, rev: 1 })).status, GrpcStatus.OK);
  await turns();
  assert.equal(second.status, null, "Resign with a different leader key has no effect");
  await resign(first);
  await turns();
  assert.equal(text(wonLeader(second).key), "jobs/2");
});

test("Proclaim without a lease ID keeps the key attached to its lease", async () => {
  const site = new Site(1n);
  const leader = wonLeader(await site.campaign(1n, "a"));
  const request = { leader: { ...leader, lease: 0n }, value: utf8ToBytes("b") };
  await site.call(`${ELECTION}/Proclaim`, v3electionpb.encodeProclaimRequest(request));
  site.revoke(1n);
  assert.deepEqual(site.keys(), []);
});

test("Observe sends each new leader and each proclaimed value", async () => {
  const site = new Site(1n, 2n);
  const request = v3electionpb.encodeLeaderRequest({ name });
  failsWith(await site.call(`${ELECTION}/Leader`, request), "election: no leader");
  const observer = await site.call(`${ELECTION}/Observe`, request);
  const seen = () =>
    observer.messages.map((m) => text(v3electionpb.decodeLeaderResponse(m).kv!.value));
  const leader = wonLeader(await site.campaign(1n, "a"));
  // This member never syncs watchers from history, so the observer's watch must exist before the
  // next write.
  await turns();
  await site.campaign(2n, "b");
  await turns();
  assert.deepEqual(seen(), ["a"]);
  const value = utf8ToBytes("a2");
  await site.call(`${ELECTION}/Proclaim`, v3electionpb.encodeProclaimRequest({ leader, value }));
  site.revoke(1n);
  await turns();
  assert.deepEqual(seen(), ["a", "a2", "b"]);
  observer.cancel();
  await turns();
  assert.equal(site.member.store.watchHub.counters.watchersCount, 0);
});

test("Proclaim and Resign require the leader field", async () => {
  const site = new Site();
  const missing = '"leader" field must be provided';
  failsWith(await site.call(`${ELECTION}/Proclaim`, new Uint8Array(0)), missing);
  failsWith(await site.call(`${ELECTION}/Resign`, new Uint8Array(0)), missing);
});

test("a stopping member withdraws its waiters, and only they may retry", async () => {
  const site = new Site(1n, 2n, 3n);
  const key = utf8ToBytes(lockKey(await site.lock(1n)));
  const waiters = [await site.lock(2n), await site.campaign(3n, "c")];
  await turns();
  site.member.services.endStreams();
  await turns();
  const stopped = errorTable.Stopped.text;
  for (const { status, errorText } of waiters)
    assert.deepEqual([status, errorText], [GrpcStatus.Unavailable, stopped]);
  assert.deepEqual(site.keys(), ["jobs/1"]);

  site.member.proposeCall = (_field, _request, call) =>
    call.fail(GrpcStatus.Unavailable, stopped, undefined, "Stopped");
  const unlock = await site.call("/v3lockpb.Lock/Unlock", v3lockpb.encodeUnlockRequest({ key }));
  await turns();
  failsWith(unlock, stopped);
});
