/** The cost of a password check, through every API that accepts a password. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { GRPC_REQUESTER } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { errorTable, etcdserverpb, GrpcStatus, RequestError } from "@kvorum/proto";
import { AuthField } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { RecordedCall, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { Access } from "../v2/access.ts";
import type { Accounts } from "../v2/accounts.ts";
import { authenticate } from "./identity.ts";
import { MAX_CONCURRENT_PASSWORDS, MAX_WAITING_PASSWORDS } from "./limits.ts";
import { Passwords } from "./passwords.ts";

const HASH_MS = 50;
const LOGIN = "/etcdserverpb.Auth/Authenticate";
const GO_CLIENT = { "user-agent": "grpc-go/1.75.0", "client-api-version": "3.7" };
const loginOf = (password: string) =>
  etcdserverpb.encodeAuthenticateRequest({ name: "root", password });
const stored = (password: string) => Buffer.from(`hash(${password})`).toString("base64");

function fixture() {
  const time = new FakeTime();
  const hashed: string[] = [];
  const verify = (password: string, hash: string) =>
    new Promise<boolean>((resolve) => {
      hashed.push(password);
      time.after(HASH_MS, () => resolve(hash === `hash(${password})`));
    });
  const passwords = new Passwords({ hash: async () => "", verify }, { clock: time, timers: time });
  const member = new ServedMemberAlone({ passwords });
  const apply = (field: number, request: Uint8Array): void =>
    assert.equal(member.apply(field, request, member.store.auth.rootCaller).error, null);
  const root = { name: "root", hashedPassword: stored("pw") };
  apply(AuthField.USER_ADD, etcdserverpb.encodeAuthUserAddRequest(root));
  const grant = { user: "root", role: "root" };
  apply(AuthField.USER_GRANT_ROLE, etcdserverpb.encodeAuthUserGrantRoleRequest(grant));
  apply(AuthField.ENABLE, new Uint8Array(0));
  const changePassword = (password: string): void =>
    apply(
      AuthField.USER_CHANGE_PASSWORD,
      etcdserverpb.encodeAuthUserChangePasswordRequest({
        name: "root",
        hashedPassword: stored(password),
      }),
    );
  const catchUp = async (): Promise<unknown> => null;
  return { time, hashed, passwords, member, changePassword, catchUp };
}

interface Attempt {
  /** Undefined until there is a response. */
  isAccepted: boolean | undefined;
  cancel(): void;
}

type Api = (site: ReturnType<typeof fixture>, password: string, connection?: object) => Attempt;

const login: Api = ({ member }, password, connection = {}) => {
  const call = Object.assign(new RecordedCall(LOGIN), { peer: connection });
  member.routes.find(LOGIN)!.unaryHandler!(loginOf(password), call);
  return {
    get isAccepted() {
      return call.status === null ? undefined : call.status === GrpcStatus.OK;
    },
    cancel: () => call.fail(GrpcStatus.Canceled, ""),
  };
};

/** The path of the plain API, the console, the Consul API and the routes of extensions. */
const basic: Api = ({ member, passwords, catchUp }, password, connection = {}) => {
  const call = { isOpen: true, requester: GRPC_REQUESTER, connection };
  const cancel = (): void => void Object.assign(call, { isOpen: false });
  const attempt: Attempt = { isAccepted: undefined, cancel };
  const checkToken = async () => null;
  const accounts = { auth: () => member.store.auth, passwords, catchUp, checkToken };
  void authenticate({ kind: "password", user: "root", password }, accounts, call).then((sender) => {
    attempt.isAccepted = !(sender instanceof RequestError);
  });
  return attempt;
};

const v2: Api = ({ member, passwords }, password, connection = {}) => {
  const attempt: Attempt = { isAccepted: undefined, cancel: () => {} };
  const exchange = {
    connection,
    header: () => `Basic ${Buffer.from(`root:${password}`).toString("base64")}`,
    onGone: (cancel: () => void) => Object.assign(attempt, { cancel }),
  } as unknown as HttpExchange;
  const user = () => ({ password: "hash(pw)", roles: ["root"] });
  const accounts = { isEnabled: true, user } as unknown as Accounts;
  const access = new Access({ accounts, member, passwords, trustsCertificates: false });
  access.checkRoot(exchange, (isAccepted) => Object.assign(attempt, { isAccepted }));
  return attempt;
};

async function accepts(site: ReturnType<typeof fixture>, attempt: Attempt): Promise<boolean> {
  await site.time.advanceSettled(10 * HASH_MS);
  assert.notEqual(attempt.isAccepted, undefined);
  return attempt.isAccepted!;
}

function occupySlots(site: ReturnType<typeof fixture>, api: Api): Attempt[] {
  return Array.from({ length: MAX_CONCURRENT_PASSWORDS }, () => api(site, "other"));
}

for (const [name, api] of Object.entries({ login, basic, v2 })) {
  test(`${name}: a repeated password is hashed once, and a wrong one every time`, async () => {
    const site = fixture();
    for (const password of ["pw", "pw", "no", "no", "pw"]) {
      assert.equal(await accepts(site, api(site, password)), password === "pw");
    }
    assert.deepEqual(site.hashed, ["pw", "no", "no"]);
  });

  test(`${name}: canceling misses does not reveal a cached password sooner`, async () => {
    const site = fixture();
    await accepts(site, api(site, "pw"));
    const misses = occupySlots(site, api);
    await site.time.advanceSettled(0);
    for (const miss of misses) miss.cancel();
    const guess = api(site, "pw");
    await site.time.advanceSettled(HASH_MS - 1);
    assert.equal(guess.isAccepted, undefined);
    assert.equal(await accepts(site, guess), true);
  });

  test(`${name}: a connection that has proved its password does not wait for a slot`, async () => {
    const [site, connection] = [fixture(), {}];
    await accepts(site, api(site, "pw", connection));
    occupySlots(site, api);
    const again = api(site, "pw", connection);
    await site.time.advanceSettled(0);
    assert.equal(again.isAccepted, true);
  });

  test(`${name}: a guess on a shared connection is hashed even if it is canceled`, async () => {
    const [site, connection] = [fixture(), {}];
    await accepts(site, api(site, "pw", connection));
    occupySlots(site, api);
    api(site, "first guess", connection).cancel();
    const second = api(site, "pw", connection);
    await site.time.advanceSettled(HASH_MS - 1);
    assert.equal(second.isAccepted, undefined);
    assert.equal(await accepts(site, second), true);
    assert.ok(site.hashed.includes("first guess"));
  });
}

for (const [name, api] of Object.entries({ login, basic })) {
  test(`${name}: a changed password takes effect on a connection that proved the old one`, async () => {
    const [site, connection] = [fixture(), {}];
    await accepts(site, api(site, "pw", connection));
    site.changePassword("new");
    assert.equal(await accepts(site, api(site, "pw", connection)), false);
    assert.equal(await accepts(site, api(site, "new", connection)), true);
  });
}

test("basic: a password is not cached until the member has caught up", async () => {
  const site = fixture();
  await accepts(site, login(site, "pw"));
  const caughtUp = new Promise((resolve) => site.time.after(5 * HASH_MS, () => resolve(null)));
  site.catchUp = () => caughtUp;
  const attempts = [basic(site, "pw"), basic(site, "new")];
  await site.time.advanceSettled(2 * HASH_MS);
  attempts.push(basic(site, "pw"));
  await site.time.advanceSettled(2 * HASH_MS);
  site.changePassword("new");
  await site.time.advanceSettled(10 * HASH_MS);
  assert.deepEqual(
    attempts.map(({ isAccepted }) => isAccepted),
    [false, true, false],
  );
});

test("a busy member rejects a login with an error that Go's client retries", async () => {
  const site = fixture();
  const { member, time, passwords } = site;
  const errorOfLogin = async (): Promise<string> => {
    const call = await member.call(LOGIN, loginOf("pw"), { metadata: GO_CLIENT });
    await time.advanceSettled(HASH_MS);
    assert.equal(call.status, GrpcStatus.Unavailable);
    return call.errorText;
  };
  for (const code of ["TooManyRequests", "ProposalDropped", "Timeout"] as const) {
    member.propose = (_field, _request, settled) => settled(new RequestError(code), null);
    assert.equal(await errorOfLogin(), errorTable.LoginBusy.text, code);
  }
  member.fake.reads.canReadNow = false;
  member.afterReadIndex = (callback) => callback(new RequestError("Timeout"));
  assert.equal(await errorOfLogin(), errorTable.LoginBusy.text, "a late read index");
  member.fake.leadership.hasLeader = false;
  assert.equal(await errorOfLogin(), errorTable.Timeout.text, "no leader");

  member.fake.reads.canReadNow = true;
  occupySlots(site, login);
  while (passwords.queue.length < MAX_WAITING_PASSWORDS) login(site, "other");
  assert.equal(await errorOfLogin(), errorTable.LoginBusy.text, "a full queue");
});
