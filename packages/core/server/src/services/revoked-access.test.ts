/** Tests what happens to open watches and waiting locks if their credentials or permissions change. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { FakeTime, settled, until } from "@kvorum/base/testing";
import {
  errorTable,
  GrpcStatus,
  etcdserverpb as pb,
  RequestError,
  v3electionpb,
  v3lockpb,
} from "@kvorum/proto";
import { AuthField, RequestField } from "@kvorum/store";
import { ExtensionPeer } from "../auth/extension-peer.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import { WATCH_PERMISSION_GRACE_MS } from "../calls/limits.ts";
import {
  type CallerSide,
  type CallRecord,
  type RecordedCall,
  ServedMemberAlone,
} from "../testing/served-member-alone.ts";

const KEYS = { key: utf8ToBytes("app/"), rangeEnd: utf8ToBytes("app0") };
const NAME = utf8ToBytes("app/queue");
const [READ, READWRITE] = [0, 2];
const DENIED = errorTable.PermissionDenied.text;
const GO = { "client-api-version": "3.7", "user-agent": "grpc-go/1.80.0" };
const NPM = { "user-agent": "grpc-node-js/1.14.0" };
const PYTHON = { "user-agent": "grpc-python/1.70.0" };
const WAITS = ["/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"];

/** A member with the user `app`, which may read and write `KEYS`. */
class Fixture {
  readonly time = new FakeTime();
  readonly member: ServedMemberAlone;
  readonly #isSigned: boolean;
  #isExpired = false;

  constructor({ rechecksWatches = true, isSigned = false, isEnabled = true } = {}) {
    this.#isSigned = isSigned;
    const callerOf = (token: string) => {
      if (this.#isExpired) throw new RequestError("InvalidAuthToken");
      return { username: "app", authRevision: Number(token) };
    };
    this.member = new ServedMemberAlone({
      rechecksWatches,
      timers: this.time,
      trustsCertificates: true,
      ...(isSigned ? { tokens: { callerOf } as TokenAuthority } : {}),
    });
    for (const name of ["root", "app"]) {
      this.apply(AuthField.ROLE_ADD, pb.encodeAuthRoleAddRequest({ name }));
      this.addUser(name);
    }
    this.grant();
    for (const ID of [1n, 2n]) {
      this.apply(RequestField.LEASE_GRANT, pb.encodeLeaseGrantRequest({ ID, TTL: 600 }));
    }
    if (isEnabled) this.apply(AuthField.ENABLE);
  }

  apply(field: number, request: Uint8Array = new Uint8Array(0)): void {
    assert.equal(this.member.apply(field, request, this.member.store.auth.rootCaller).error, null);
  }

  addUser(name: string, hash = "hash"): void {
    this.apply(
      AuthField.USER_ADD,
      pb.encodeAuthUserAddRequest({ name, hashedPassword: btoa(hash) }),
    );
    this.apply(
      AuthField.USER_GRANT_ROLE,
      pb.encodeAuthUserGrantRoleRequest({ user: name, role: name }),
    );
  }

  deleteUser(): void {
    this.apply(AuthField.USER_DELETE, pb.encodeAuthUserDeleteRequest({ name: "app" }));
  }

  changePassword(): void {
    const request = { name: "app", hashedPassword: btoa("new") };
    this.apply(AuthField.USER_CHANGE_PASSWORD, pb.encodeAuthUserChangePasswordRequest(request));
  }

  grant(permType = READWRITE, keys = KEYS): void {
    const request = { name: "app", perm: { permType, ...keys } };
    this.apply(AuthField.ROLE_GRANT_PERMISSION, pb.encodeAuthRoleGrantPermissionRequest(request));
  }

  revoke(): void {
    const request = pb.encodeAuthRoleRevokePermissionRequest({ role: "app", ...KEYS });
    this.apply(AuthField.ROLE_REVOKE_PERMISSION, request);
  }

  login(): CallerSide {
    const { store } = this.member;
    if (this.#isSigned) return { metadata: { token: String(store.auth.revision) } };
    const token = `abc.${store.appliedIndex}`;
    this.apply(
      AuthField.AUTHENTICATE,
      pb.encodeInternalAuthenticateRequest({ name: "app", simpleToken: "abc" }),
    );
    return { metadata: { token } };
  }

  expireTokens(): void {
    this.#isExpired = true;
    this.member.store.auth.tokens.dropAll();
  }

  async watch(caller = this.login(), keys = KEYS): Promise<RecordedCall> {
    const request = pb.encodeWatchRequest({ createRequest: { ...keys, progressNotify: true } });
    return (await this.member.call("/etcdserverpb.Watch/Watch", request, caller)) as RecordedCall;
  }

  put(value: string, key = "app/k", lease = 0n): void {
    const request = { key: utf8ToBytes(key), value: utf8ToBytes(value), lease };
    this.apply(RequestField.PUT, pb.encodePutRequest(request));
  }

  /** Lets time pass, and has the hub offer the withheld events again. */
  async pass(ms = 0): Promise<void> {
    await settled();
    this.member.fake.nowMs += ms;
    this.member.store.watchHub.catchUp();
    this.time.advance(ms);
    await settled();
  }

  /** Queues `app` after another holder. Lock and Campaign requests have the same encoding. */
  async standBy(path: string, caller = this.login()): Promise<CallRecord> {
    this.put("holder", "app/queue/1", 1n);
    return await this.member.call(
      path,
      v3lockpb.encodeLockRequest({ name: NAME, lease: 2n }),
      caller,
    );
  }

  /** Removes the holder, and returns the number of keys that then remain in the queue. */
  async release(): Promise<number> {
    this.apply(RequestField.LEASE_REVOKE, pb.encodeLeaseRevokeRequest({ ID: 1n }));
    await this.pass();
    const { body } = this.member.store.range(pb.decodeRangeRequest(pb.encodeRangeRequest(KEYS)));
    return pb.decodeRangeResponse(body).kvs.length;
  }
}

function withAgent(caller: CallerSide, agent: Record<string, string>): CallerSide {
  return { ...caller, metadata: { ...caller.metadata, ...agent } };
}

/** The IDs of the canceled watches, with the reasons. */
function cancellationsOf({ messages }: CallRecord): string[] {
  return messages
    .map((message) => pb.decodeWatchResponse(message))
    .filter(({ canceled }) => canceled)
    .map(({ watchId, cancelReason }) => `${watchId} ${cancelReason.replace(/.*desc = /, "")}`);
}

function valuesOf({ messages }: CallRecord): string[] {
  const events = messages.flatMap((message) => pb.decodeWatchResponse(message).events);
  return events.map(({ kv }) => bytesToUtf8(kv!.value));
}

test("a standby gets its turn after its token has expired or become outdated", async () => {
  for (const path of WAITS) {
    for (const [isSigned, expires] of [
      [false, true],
      [true, true],
      [true, false],
    ] as const) {
      const fixture = new Fixture({ isSigned });
      const waiting = await fixture.standBy(path);
      if (expires) fixture.expireTokens();
      else fixture.grant();
      assert.equal(waiting.status, null);
      assert.equal(await fixture.release(), 1);
      assert.equal(waiting.status, GrpcStatus.OK, waiting.errorText);
    }
  }
});

test("a standby that could not enqueue itself again fails and leaves the queue", async () => {
  const changes: ((fixture: Fixture) => void)[] = [
    (fixture) => fixture.changePassword(),
    (fixture) => fixture.revoke(),
    (fixture) => fixture.grant(READ),
    (fixture) => fixture.deleteUser(),
    (fixture) => {
      fixture.deleteUser();
      fixture.addUser("app", "another hash");
    },
  ];
  for (const path of WAITS) {
    for (const isSigned of [false, true]) {
      for (const change of changes) {
        const fixture = new Fixture({ isSigned });
        const waiting = await fixture.standBy(path);
        change(fixture);
        if (!isSigned) fixture.expireTokens();
        assert.equal(await fixture.release(), 0, String(change));
        const isOutdated = isSigned && /revoke|grant/.test(String(change));
        assert.equal(
          waiting.errorText,
          errorTable[isOutdated ? "AuthOldRevision" : "InvalidAuthToken"].text,
        );
      }
    }
  }
});

test("an outdated token cannot start a Lock or Campaign", async () => {
  for (const path of WAITS) {
    const fixture = new Fixture({ isSigned: true });
    const caller = fixture.login();
    fixture.grant();
    assert.equal((await fixture.standBy(path, caller)).errorText, errorTable.AuthOldRevision.text);
  }
});

test("a watch's stream fails after its events have been withheld for 30 seconds", async () => {
  for (const change of ["revoke", "deleteUser"] as const) {
    const fixture = new Fixture();
    const callers = [withAgent(fixture.login(), GO), { tlsCommonName: "app" }];
    if (change === "revoke") callers.push(fixture.login());
    const calls = await Promise.all(callers.map((caller) => fixture.watch(caller)));
    fixture.put("before");
    fixture[change]();
    await fixture.pass(2 * WATCH_PERMISSION_GRACE_MS);
    fixture.put("after");
    await fixture.pass(WATCH_PERMISSION_GRACE_MS - 1);
    for (const call of calls) assert.equal(call.status, null);
    // An unrelated change does not restart the period.
    fixture.apply(AuthField.ROLE_ADD, pb.encodeAuthRoleAddRequest({ name: "other" }));
    await fixture.pass(1);
    for (const call of calls) {
      assert.deepEqual(
        [call.status, call.errorText, valuesOf(call)],
        [GrpcStatus.PermissionDenied, DENIED, ["before"]],
      );
    }
    assert.equal(fixture.member.store.watchHub.counters.watchersCount, 0);
  }
});

test("a withheld watch gets no progress, and resumes without a gap", async () => {
  const fixture = new Fixture();
  const call = await fixture.watch();
  for (const round of ["a", "b"]) {
    const count = call.messages.length;
    fixture.revoke();
    for (const n of [1, 2]) fixture.put(`${round}${n}`);
    call.deliver(pb.encodeWatchRequest({ progressRequest: {} }));
    await fixture.pass(WATCH_PERMISSION_GRACE_MS - 1);
    assert.equal(call.messages.length, count);
    fixture.grant();
    await fixture.pass(WATCH_PERMISSION_GRACE_MS);
  }
  assert.deepEqual([call.status, valuesOf(call)], [null, ["a1", "a2", "b1", "b2"]]);
});

test("a withheld watch reports a compaction of the events that it has missed", async () => {
  const fixture = new Fixture();
  const call = await fixture.watch();
  fixture.revoke();
  for (const value of ["a", "b", "c"]) fixture.put(value);
  fixture.apply(RequestField.COMPACTION, pb.encodeCompactionRequest({ revision: 4 }));
  fixture.grant();
  await fixture.pass();
  assert.equal(pb.decodeWatchResponse(call.messages.at(-1)!).compactRevision, 4);
});

test("the whole range of a watch is checked again", async () => {
  const fixture = new Fixture();
  const single = { key: utf8ToBytes("app/k"), rangeEnd: new Uint8Array(0) };
  const open = { key: utf8ToBytes("z"), rangeEnd: new Uint8Array(1) };
  for (const keys of [single, open]) fixture.grant(READ, keys);
  const caller = fixture.login();
  const calls = await Promise.all([KEYS, single, open].map((keys) => fixture.watch(caller, keys)));
  fixture.revoke();
  fixture.put("a");
  fixture.put("b", "zz");
  assert.deepEqual(calls.map(valuesOf), [[], ["a"], ["b"]]);
});

test("a watch outlasts its token, and is not checked while auth is disabled", async () => {
  const fixture = new Fixture();
  const call = await fixture.watch();
  fixture.expireTokens();
  fixture.grant();
  fixture.put("a");
  assert.deepEqual(valuesOf(call), ["a"]);
  fixture.apply(AuthField.DISABLE);
  fixture.revoke();
  fixture.put("b");
  fixture.apply(AuthField.ENABLE);
  fixture.put("c");
  assert.deepEqual(valuesOf(call), ["a", "b"]);
});

test("a watch is not checked again with --auth-recheck-watches=false, or for an extension", async () => {
  const [plain, extended] = [new Fixture({ rechecksWatches: false }), new Fixture()];
  const calls = [
    await plain.watch(),
    await extended.watch({ ...extended.login(), peer: new ExtensionPeer("here") }),
  ];
  for (const fixture of [plain, extended]) {
    fixture.revoke();
    fixture.put("a");
  }
  assert.deepEqual(calls.map(valuesOf), [["a"], ["a"]]);
});

test("enabling auth stops anonymous watches, and checks those of a certificate", async () => {
  const fixture = new Fixture({ isEnabled: false });
  const callers = [{}, { metadata: GO }, { tlsCommonName: "app" }, { tlsCommonName: "other" }];
  const calls = await Promise.all(callers.map((caller) => fixture.watch(caller)));
  fixture.put("a");
  fixture.apply(AuthField.ENABLE);
  fixture.put("b");
  await fixture.pass();
  assert.deepEqual(calls.map(valuesOf), [["a"], ["a"], ["a", "b"], ["a"]]);
  assert.equal(calls[0]!.errorText, errorTable.UserEmpty.text);
  assert.equal(calls[1]!.status, GrpcStatus.Unavailable);
});

test("a new password stops the watches of earlier logins, in a way that each client notices", async () => {
  const invalid = errorTable.InvalidAuthToken.text;
  for (const isSigned of [false, true]) {
    const fixture = new Fixture({ isSigned });
    const login = fixture.login();
    const [other, go, npm] = await Promise.all(
      [{}, GO, NPM].map((agent) => fixture.watch(withAgent(login, agent))),
    );
    npm!.deliver(pb.encodeWatchRequest({ createRequest: { key: utf8ToBytes("app/idle") } }));
    const certified = await fixture.watch({ tlsCommonName: "app" });
    fixture.changePassword();
    const later = await fixture.watch();
    fixture.put("a");
    await fixture.pass();
    assert.deepEqual([other!, go!, npm!, certified, later].map(valuesOf), [
      [],
      [],
      [],
      ["a"],
      ["a"],
    ]);
    assert.equal(other!.errorText, invalid);
    assert.equal(go!.status, GrpcStatus.Unavailable);
    assert.deepEqual(cancellationsOf(npm!), [`0 ${invalid}`, `1 ${invalid}`]);
  }
});

test("a deleted user's watch fails without a delay if its client would not resume it", async () => {
  const invalid = errorTable.InvalidAuthToken.text;
  for (const isSigned of [false, true]) {
    const fixture = new Fixture({ isSigned });
    const login = fixture.login();
    const calls = await Promise.all(
      [{}, PYTHON, NPM].map((agent) => fixture.watch(withAgent(login, agent))),
    );
    fixture.deleteUser();
    fixture.put("a");
    await fixture.pass();
    assert.deepEqual(calls.map(valuesOf), [[], [], []]);
    for (const call of calls.slice(0, 2)) assert.equal(call.errorText, invalid);
    assert.deepEqual(cancellationsOf(calls[2]!), [`0 ${invalid}`]);
  }
});

test("Go's client must log in again once its replaced user has its role", async () => {
  const fixture = new Fixture();
  const call = await fixture.watch(withAgent(fixture.login(), GO));
  fixture.deleteUser();
  fixture.put("a");
  fixture.apply(
    AuthField.USER_ADD,
    pb.encodeAuthUserAddRequest({ name: "app", hashedPassword: btoa("new") }),
  );
  await fixture.pass(1000);
  assert.equal(call.status, null);
  fixture.apply(
    AuthField.USER_GRANT_ROLE,
    pb.encodeAuthUserGrantRoleRequest({ user: "app", role: "app" }),
  );
  await fixture.pass();
  assert.deepEqual([call.status, valuesOf(call)], [GrpcStatus.Unavailable, []]);
});

test("a client that loses one permission keeps or can resume its other watch", async () => {
  const fixture = new Fixture();
  const side = { key: utf8ToBytes("side"), rangeEnd: new Uint8Array(0) };
  fixture.grant(READ, side);
  const login = fixture.login();
  const callers = [
    login,
    withAgent(login, GO),
    { tlsCommonName: "app", metadata: GO },
    withAgent(login, PYTHON),
  ];
  const calls = await Promise.all(callers.map((caller) => fixture.watch(caller)));
  for (const call of calls) call.deliver(pb.encodeWatchRequest({ createRequest: side }));
  fixture.revoke();
  fixture.put("denied");
  await fixture.pass(WATCH_PERMISSION_GRACE_MS);
  fixture.put("a", "side");
  // Go's client could not resume with a fixed token, which may have expired.
  for (const call of calls.slice(0, 2))
    assert.deepEqual([cancellationsOf(call), valuesOf(call)], [[`0 ${DENIED}`], ["a"]]);
  assert.deepEqual(
    calls.map(({ status }) => status),
    [null, null, GrpcStatus.Unavailable, GrpcStatus.PermissionDenied],
  );
});

test("a JWT is invalid once its user has a new password or is deleted, but not after other changes", async () => {
  for (const change of ["changePassword", "deleteUser", "grant"] as const) {
    const fixture = new Fixture({ isSigned: true });
    const { callers } = fixture.member;
    const token = fixture.login().metadata!["token"]!;
    const call = { peer: new ExtensionPeer("here"), metadata: () => token };
    fixture[change]();
    for (const identify of [() => callers.known(call), () => callers.ofPassedToken(token)]) {
      if (change === "grant") assert.equal(identify()?.username, "app");
      else assert.throws(identify, { code: "InvalidAuthToken" });
    }
  }
});

test("a local call fails if its user's password has changed since it was verified", () => {
  const fixture = new Fixture();
  const { callers, store } = fixture.member;
  const call = { peer: new ExtensionPeer("here"), metadata: () => undefined };
  callers.assign(call.peer, { user: "app", passwordRevision: store.auth.passwordRevision("app") });
  fixture.grant();
  assert.equal(callers.of(call)?.username, "app");
  fixture.changePassword();
  assert.throws(() => callers.of(call), { code: "AuthFailed" });
});

test("Observe withholds leaders from a user without the permission, and then fails", async () => {
  const fixture = new Fixture();
  fixture.put("first", "app/queue/1", 1n);
  const request = v3electionpb.encodeLeaderRequest({ name: NAME });
  const call = await fixture.member.call(
    "/v3electionpb.Election/Observe",
    request,
    fixture.login(),
  );
  await fixture.pass();
  fixture.revoke();
  fixture.put("second", "app/queue/1", 1n);
  await fixture.pass(WATCH_PERMISSION_GRACE_MS);
  assert.deepEqual([call.messages.length, call.errorText], [1, DENIED]);
});

test("a withheld watch resumes when auth is disabled", async () => {
  const fixture = new Fixture();
  const call = await fixture.watch();
  fixture.revoke();
  fixture.put("a");
  fixture.apply(AuthField.DISABLE);
  await fixture.pass(WATCH_PERMISSION_GRACE_MS);
  assert.deepEqual([call.status, valuesOf(call)], [null, ["a"]]);
});

test("setting the same password again revokes the tokens, but stops no watch", async () => {
  for (const isSigned of [false, true]) {
    const fixture = new Fixture({ isSigned });
    const { member } = fixture;
    const setPassword = async (password: string) => {
      const request = pb.encodeAuthUserChangePasswordRequest({ name: "app", password });
      const path = "/etcdserverpb.Auth/UserChangePassword";
      const call = await member.call(path, request, { tlsCommonName: "root" });
      await until(() => call.status !== null);
      assert.equal(call.status, GrpcStatus.OK);
      fixture.put(password);
      await fixture.pass();
    };
    await setPassword("pw");
    const login = fixture.login();
    const watch = await fixture.watch(login);
    const { revision } = member.store.auth;
    await setPassword("pw");
    assert.equal(member.store.auth.revision, revision + 1);
    const token = login.metadata!["token"]!;
    assert.throws(() => member.callers.ofPassedToken(token), { code: "InvalidAuthToken" });
    await setPassword("new");
    assert.deepEqual(valuesOf(watch), ["pw"]);
    assert.equal(watch.errorText, errorTable.InvalidAuthToken.text);
  }
});
