/**
 * Tests that the LeaseLeases response for many leases is built in time slices, including when the
 * state changes between slices.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes as bytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { GrpcRoutes, type UnaryHandler } from "@kvorum/http2";
import { authpb, etcdserverpb, RequestError } from "@kvorum/proto";
import { AuthField, RequestField } from "@kvorum/store";
import { LeaderMonitor } from "../calls/leader-monitor.ts";
import { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { RecordedCall, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { registerLease } from "./lease.ts";

const MANY = 5000;

class Site {
  readonly member = new ServedMemberAlone({ trustsCertificates: true });
  readonly #routes = new GrpcRoutes();
  /** Runs one step of the current job. Returns false if there is no job. */
  step: () => boolean = () => false;

  constructor(leasesCount: number) {
    registerLease(this.#routes, this.member, {
      runSliced: (job, done, failed) => {
        this.step = () => {
          try {
            const step = job.next();
            if (step.done !== true) return true;
            this.step = () => false;
            done(step.value);
          } catch (error) {
            this.step = () => false;
            failed(error);
          }
          return true;
        };
        return () => {
          this.step = () => false;
        };
      },
      leaderMonitor: new LeaderMonitor(this.member.replica.leadership, {
        timers: new FakeTime(),
        intervalMs: 1000,
      }),
      longLived: new LongLivedStreams(new FakeTime()),
    });
    for (let i = 1; i <= leasesCount; i++) this.grant(BigInt(i), 100_000 - i);
  }

  apply(field: number, request: Uint8Array): void {
    const { error } = this.member.apply(field, request, this.member.store.auth.rootCaller);
    assert.equal(error, null);
  }

  grant(ID: bigint, TTL: number): void {
    this.apply(RequestField.LEASE_GRANT, etcdserverpb.encodeLeaseGrantRequest({ ID, TTL }));
  }

  revoke(ID: bigint): void {
    this.apply(RequestField.LEASE_REVOKE, etcdserverpb.encodeLeaseRevokeRequest({ ID }));
  }

  put(key: string, lease: bigint): void {
    this.apply(RequestField.PUT, etcdserverpb.encodePutRequest({ key: bytes(key), lease }));
  }

  /**
   * Enables auth with the users root and reader. The reader may read all keys with the prefix `k`.
   */
  enableAuth(): void {
    const options = { noPassword: true };
    for (const name of ["root", "reader"]) {
      this.apply(AuthField.ROLE_ADD, etcdserverpb.encodeAuthRoleAddRequest({ name }));
      this.apply(AuthField.USER_ADD, etcdserverpb.encodeAuthUserAddRequest({ name, options }));
      const grant = { user: name, role: name };
      this.apply(AuthField.USER_GRANT_ROLE, etcdserverpb.encodeAuthUserGrantRoleRequest(grant));
    }
    this.grantPermission();
    this.apply(AuthField.ENABLE, etcdserverpb.encodeAuthEnableRequest({}));
  }

  grantPermission(): void {
    const perm = { permType: authpb.PermissionType.READ, key: bytes("k"), rangeEnd: bytes("l") };
    this.apply(
      AuthField.ROLE_GRANT_PERMISSION,
      etcdserverpb.encodeAuthRoleGrantPermissionRequest({ name: "reader", perm }),
    );
  }

  revokePermission(): void {
    const request = { role: "reader", key: bytes("k"), rangeEnd: bytes("l") };
    this.apply(
      AuthField.ROLE_REVOKE_PERMISSION,
      etcdserverpb.encodeAuthRoleRevokePermissionRequest(request),
    );
  }

  list(): RecordedCall {
    const path = "/etcdserverpb.Lease/LeaseLeases";
    const call = new RecordedCall(path, { tlsCommonName: "reader" });
    const request = etcdserverpb.encodeLeaseLeasesRequest({});
    (this.#routes.find(path)!.unaryHandler as UnaryHandler)(request, call);
    return call;
  }
}

function idsOf(call: RecordedCall): bigint[] {
  assert.equal(call.status, 0, call.errorText);
  return etcdserverpb.decodeLeaseLeasesResponse(call.messages[0]!).leases.map(({ ID }) => ID);
}

/** Returns lease IDs in expiry order: the leases granted last expire first. */
function descending(count: number): bigint[] {
  return Array.from({ length: count }, (_, i) => BigInt(count - i));
}

test("a few leases are listed synchronously", () => {
  const site = new Site(100);
  assert.deepEqual(idsOf(site.list()), descending(100));
});

test("many leases are listed in slices, as of the first slice", () => {
  const site = new Site(MANY);
  const call = site.list();
  assert.equal(call.isSilent, true);
  let stepsCount = 0;
  for (let id = 1n; site.step(); id++) {
    stepsCount++;
    if (call.isSilent && id <= BigInt(MANY)) {
      site.revoke(id);
      site.grant(BigInt(MANY) + id, 5);
    }
  }
  assert.ok(stepsCount > 10, `${stepsCount} steps`);
  assert.deepEqual(idsOf(call), descending(MANY));
});

test("listing is denied if a lease has a key that the caller may not read", () => {
  const site = new Site(MANY);
  site.put("k1", 1n);
  site.enableAuth();
  const allowed = site.list();
  while (site.step());
  assert.equal(idsOf(allowed).length, MANY);
  site.put("other", 1n);
  const rejected = site.list();
  while (site.step());
  assert.equal(rejected.errorText, new RequestError("PermissionDenied").message);
});

test("listing fails if a permission is revoked between slices", () => {
  const site = new Site(MANY);
  // This lease is checked first.
  site.put("k1", BigInt(MANY));
  site.enableAuth();
  for (let stepsBefore = 1; ; stepsBefore++) {
    const call = site.list();
    for (let k = 0; k < stepsBefore; k++) site.step();
    if (!call.isSilent) {
      assert.ok(stepsBefore > 10);
      break;
    }
    site.revokePermission();
    while (site.step());
    assert.equal(call.errorText, new RequestError("AuthOldRevision").message);
    site.grantPermission();
  }
});

test("the job stops when the client cancels", () => {
  const site = new Site(MANY);
  const call = site.list();
  site.step();
  call.cancel();
  assert.equal(site.step(), false);
});
