/**
 * Tests responses that are built in time slices, including when the state changes between slices.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes as bytes } from "@kvorum/base";
import { FakeTime, settled } from "@kvorum/base/testing";
import { GrpcRoutes, type ServerStreamHandler, type UnaryHandler } from "@kvorum/http2";
import { authpb, etcdserverpb, RequestError } from "@kvorum/proto";
import { AuthField, RequestField } from "@kvorum/store";
import { LeaderMonitor } from "../calls/leader-monitor.ts";
import { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { RecordedCall, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { registerKv } from "./kv.ts";
import { registerLease } from "./lease.ts";
import type { RunSliced } from "./maintenance.ts";

const KEYS = 6000;

/** Runs jobs one slice at a time, under the test's control. */
class SteppedJobs {
  #job: { step(): boolean; abort(): void } | null = null;
  #isClosed = false;

  readonly run: RunSliced = (job, done, failed) => {
    if (this.#isClosed) {
      failed(new RequestError("Stopped"));
      return () => {};
    }
    this.#job = {
      step: () => {
        try {
          const step = job.next();
          if (step.done === true) done(step.value);
          return step.done !== true;
        } catch (error) {
          failed(error);
          return false;
        }
      },
      abort: () => {
        job.return(undefined as never);
        failed(new RequestError("Stopped"));
      },
    };
    return () => {
      job.return(undefined as never);
      this.#job = null;
    };
  };

  get isIdle(): boolean {
    return this.#job === null;
  }

  step(): void {
    const job = this.#job;
    this.#job = null;
    if (job?.step() === true) this.#job ??= job;
  }

  finish(): void {
    while (!this.isIdle) this.step();
  }

  close(): void {
    this.#isClosed = true;
    this.abort();
  }

  /** Aborts the job, as the member does before a leader snapshot replaces the store. */
  abort(): void {
    const job = this.#job!;
    this.#job = null;
    job.abort();
  }
}

class Site {
  readonly member = new ServedMemberAlone({ trustsCertificates: true });
  readonly jobs = new SteppedJobs();
  readonly #routes = new GrpcRoutes();

  constructor() {
    registerKv(this.#routes, this.member, this.jobs.run);
    registerLease(this.#routes, this.member, {
      runSliced: this.jobs.run,
      leaderMonitor: new LeaderMonitor(this.member.replica.leadership, {
        timers: new FakeTime(),
        intervalMs: 1000,
      }),
      longLived: new LongLivedStreams(new FakeTime()),
    });
    this.#apply(RequestField.LEASE_GRANT, etcdserverpb.encodeLeaseGrantRequest({ ID: 7n, TTL: 9 }));
    for (let i = 0; i < KEYS; i++) {
      const put = etcdserverpb.encodePutRequest({ key: bytes(`k${10_000 + i}`), lease: 7n });
      this.#apply(RequestField.PUT, put);
    }
    const perm = { permType: authpb.PermissionType.READ, key: bytes("k"), rangeEnd: bytes("l") };
    const options = { noPassword: true };
    for (const name of ["root", "reader"]) {
      this.#apply(AuthField.ROLE_ADD, etcdserverpb.encodeAuthRoleAddRequest({ name }));
      this.#apply(AuthField.USER_ADD, etcdserverpb.encodeAuthUserAddRequest({ name, options }));
      const grant = { user: name, role: name };
      this.#apply(AuthField.USER_GRANT_ROLE, etcdserverpb.encodeAuthUserGrantRoleRequest(grant));
    }
    this.#apply(
      AuthField.ROLE_GRANT_PERMISSION,
      etcdserverpb.encodeAuthRoleGrantPermissionRequest({ name: "reader", perm }),
    );
    this.#apply(AuthField.ENABLE, etcdserverpb.encodeAuthEnableRequest({}));
  }

  revokePermission(): void {
    const request = { role: "reader", key: bytes("k"), rangeEnd: bytes("l") };
    this.#apply(
      AuthField.ROLE_REVOKE_PERMISSION,
      etcdserverpb.encodeAuthRoleRevokePermissionRequest(request),
    );
  }

  #apply(field: number, request: Uint8Array): void {
    const { error } = this.member.apply(field, request, this.member.store.auth.rootCaller);
    assert.equal(error, null);
  }

  /**
   * Starts a LeaseTimeToLive call with keys. Returns after the keys are found but before their
   * permission checks finish.
   */
  async timeToLive(): Promise<RecordedCall> {
    const path = "/etcdserverpb.Lease/LeaseTimeToLive";
    const call = new RecordedCall(path, { tlsCommonName: "reader" });
    const request = etcdserverpb.encodeLeaseTimeToLiveRequest({ ID: 7n, keys: true });
    (this.#routes.find(path)!.unaryHandler as UnaryHandler)(request, call);
    await settled();
    this.jobs.step();
    assert.equal(call.isSilent, true);
    return call;
  }

  streamRange(options: Partial<etcdserverpb.RangeRequest> = {}): RecordedCall {
    const path = "/etcdserverpb.KV/RangeStream";
    const call = new RecordedCall(path, { tlsCommonName: "reader" });
    const request = etcdserverpb.encodeRangeRequest({
      key: bytes("k"),
      rangeEnd: bytes("l"),
      ...options,
    });
    (this.#routes.find(path)!.serverStreamHandler as ServerStreamHandler)(request, call);
    return call;
  }
}

function keysCount(call: RecordedCall): number {
  const counts = call.messages.map(
    (message) => etcdserverpb.decodeRangeStreamResponse(message).rangeResponse!.kvs.length,
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Returns a stream that has sent some of its chunks. */
function startedStream(): { site: Site; call: RecordedCall } {
  const site = new Site();
  const call = site.streamRange();
  while (call.messages.length < 3) site.jobs.step();
  assert.equal(call.isOpen, true);
  return { site, call };
}

test("RangeStream resumes if the store is replaced between slices", () => {
  const { site, call } = startedStream();
  site.jobs.abort();
  site.member.store.reload(site.member.store.backend);
  site.jobs.finish();
  assert.deepEqual([call.status, keysCount(call)], [0, KEYS]);
});

test("RangeStream fails if a permission is revoked between slices", () => {
  const { site, call } = startedStream();
  site.revokePermission();
  const sentCount = call.messages.length;
  site.jobs.finish();
  assert.equal(call.errorText, new RequestError("AuthOldRevision").message);
  assert.equal(call.messages.length, sentCount, "nothing more was sent");
});

test("RangeStream releases its resources when the client cancels", () => {
  const { site, call } = startedStream();
  call.cancel();
  assert.equal(site.jobs.isIdle, true);
  const { store } = site.member;
  const compaction = etcdserverpb.encodeCompactionRequest({ revision: store.revision });
  site.member.apply(RequestField.COMPACTION, compaction, null);
  while (store.runCompactionSlice());
  assert.equal(store.isCompactionDue, false);
});

test("RangeStream sorts by a target without an order, as Range does", () => {
  const site = new Site();
  const { member } = site;
  const { CREATE, MOD, VALUE, VERSION } = etcdserverpb.SortTarget;
  const all = { ...etcdserverpb.createRangeRequest(), key: bytes("k"), rangeEnd: bytes("l") };
  const byKey = member.store.range(all).body;
  const [first] = etcdserverpb.decodeRangeResponse(byKey).kvs;
  const put = etcdserverpb.encodePutRequest({ key: first!.key, value: bytes("zzz") });
  assert.equal(member.apply(RequestField.PUT, put, member.store.auth.rootCaller).error, null);
  for (const sortTarget of [CREATE, MOD, VALUE, VERSION]) {
    const call = site.streamRange({ sortTarget });
    const chunks = call.messages.map(
      (message) => etcdserverpb.decodeRangeStreamResponse(new Uint8Array(message)).rangeResponse!,
    );
    const expected = etcdserverpb.decodeRangeResponse(
      member.store.range({ ...all, sortTarget }).body,
    );
    assert.equal(call.status, 0);
    assert.deepEqual(
      chunks.flatMap(({ kvs }) => kvs),
      expected.kvs,
    );
    assert.deepEqual(
      [chunks.at(-1)!.header!.revision, chunks.at(-1)!.count],
      [member.store.revision, KEYS],
    );
    if (sortTarget === MOD) assert.deepEqual(expected.kvs.at(-1)!.key, first!.key);
  }
  const empty = site.streamRange({ sortTarget: MOD, key: bytes("kzzz") });
  assert.deepEqual([empty.status, empty.messages.length, keysCount(empty)], [0, 1, 0]);
  const ordered = site.streamRange({ sortTarget: MOD, sortOrder: etcdserverpb.SortOrder.ASCEND });
  assert.equal(ordered.errorText, new RequestError("RangeStreamOrder").message);
});

test("RangeStream fails when the member stops", () => {
  const { site, call } = startedStream();
  site.jobs.close();
  assert.equal(call.errorText, new RequestError("Stopped").message);
});

test("LeaseTimeToLive checks many keys in slices and restarts if the store is replaced", async () => {
  const site = new Site();
  const call = await site.timeToLive();
  site.jobs.abort();
  site.member.store.reload(site.member.store.backend);
  site.jobs.finish();
  const { TTL, keys } = etcdserverpb.decodeLeaseTimeToLiveResponse(call.messages[0]!);
  assert.deepEqual([call.status, TTL, keys.length], [0, 9, KEYS]);
});

test("LeaseTimeToLive returns no keys if a permission is revoked between slices", async () => {
  const site = new Site();
  const call = await site.timeToLive();
  site.revokePermission();
  site.jobs.finish();
  assert.equal(call.errorText, new RequestError("AuthOldRevision").message);
  assert.equal(call.messages.length, 0);
});

test("LeaseTimeToLive stops its job when the client cancels", async () => {
  const site = new Site();
  const call = await site.timeToLive();
  call.cancel();
  assert.equal(site.jobs.isIdle, true);
});
