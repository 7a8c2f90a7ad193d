import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { AuthField } from "@kvorum/store";
import { ServedMemberAlone } from "../testing/served-member-alone.ts";

const hashedPassword = Buffer.from("hash(pw)").toString("base64");

function memberWithRoot(
  options?: ConstructorParameters<typeof ServedMemberAlone>[0],
): ServedMemberAlone {
  const member = new ServedMemberAlone(options);
  const apply = (field: number, request: Uint8Array): void =>
    assert.equal(member.apply(field, request, member.store.auth.rootCaller).error, null);
  apply(
    AuthField.USER_ADD,
    etcdserverpb.encodeAuthUserAddRequest({ name: "root", hashedPassword }),
  );
  const grant = { user: "root", role: "root" };
  apply(AuthField.USER_GRANT_ROLE, etcdserverpb.encodeAuthUserGrantRoleRequest(grant));
  apply(AuthField.ENABLE, new Uint8Array(0));
  return member;
}

const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([107]) });
const login = etcdserverpb.encodeAuthenticateRequest({ name: "root", password: "pw" });

test("a call waits if its token's entry has not been applied yet", async () => {
  const member = memberWithRoot();
  // Another member issued the token. This member does not apply the token's log entry until it
  // waits for the read index.
  const metadata = { token: `abc.${member.store.appliedIndex}` };
  let barriers = 0;
  member.afterReadIndex = (callback) => {
    barriers++;
    const request = { name: "root", simpleToken: "abc" };
    const entry = etcdserverpb.encodeInternalAuthenticateRequest(request);
    member.apply(AuthField.AUTHENTICATE, entry, null);
    callback(null);
  };
  for (const path of ["/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range"]) {
    const record = await member.call(path, put, { metadata });
    assert.deepEqual([record.status, record.errorText], [0, ""]);
  }
  assert.equal(barriers, 1, "the token is already known on the second call");
});

test("a certificate without a common name is authenticated but has no permissions", async () => {
  const member = memberWithRoot({ trustsCertificates: true });
  const range = etcdserverpb.encodeRangeRequest({ key: new Uint8Array([107]) });
  const textFor = async (path: string, request: Uint8Array, side: object): Promise<string> =>
    (await member.call(`/etcdserverpb.KV/${path}`, request, side)).errorText;
  for (const [path, request] of [["Put", put] as const, ["Range", range] as const]) {
    const nameless = await textFor(path, request, { tlsCommonName: "" });
    assert.equal(nameless, "etcdserver: permission denied", path);
    assert.equal(await textFor(path, request, {}), "etcdserver: user name is empty", path);
  }
});

test("a certificate user's write succeeds while auth is being enabled", async () => {
  const member = memberWithRoot({ trustsCertificates: true });
  const root = member.store.auth.rootCaller;
  const putDuringEnable = async (side: object): Promise<string> => {
    member.apply(AuthField.DISABLE, new Uint8Array(0), root);
    member.fake.beforeApply = () => member.apply(AuthField.ENABLE, new Uint8Array(0), root);
    return (await member.call("/etcdserverpb.KV/Put", put, side)).errorText;
  };
  assert.equal(await putDuringEnable({ tlsCommonName: "root" }), "");
  assert.equal(
    await putDuringEnable({ tlsCommonName: "stranger" }),
    "etcdserver: permission denied",
  );
  // On this error, Go's client logs in again and retries the request.
  const withToken = { tlsCommonName: "stranger", metadata: { token: "abc.1" } };
  assert.equal(await putDuringEnable(withToken), "etcdserver: user name is empty");
  assert.equal(await putDuringEnable({}), "etcdserver: user name is empty");
});

test("Authenticate and a write with a new token wait for a read index", async () => {
  const member = memberWithRoot();
  member.fake.reads.canReadNow = false;
  const metadata = { token: `abc.${member.store.appliedIndex}` };
  let error: RequestError | null = null;
  member.afterReadIndex = (callback) => {
    const request = { name: "root", simpleToken: "abc" };
    const entry = etcdserverpb.encodeInternalAuthenticateRequest(request);
    member.apply(AuthField.AUTHENTICATE, entry, null);
    callback(error);
  };
  const logIn = () => member.call("/etcdserverpb.Auth/Authenticate", login);
  assert.equal((await member.call("/etcdserverpb.KV/Put", put, { metadata })).errorText, "");
  assert.equal((await logIn()).errorText, "");
  error = new RequestError("Timeout");
  assert.equal((await logIn()).errorText, "etcdserver: request timed out");
});

test("a bogus token with a future index is rejected after one read index, on streams too", async () => {
  const member = memberWithRoot();
  let barriers = 0;
  member.afterReadIndex = (callback) => {
    barriers++;
    callback(null);
  };
  const metadata = { token: "abc.99999999999" };
  const record = await member.call("/etcdserverpb.KV/Put", put, { metadata });
  assert.equal(record.errorText, "etcdserver: invalid auth token");
  assert.equal(barriers, 1);
  const create = etcdserverpb.encodeWatchRequest({ createRequest: { key: new Uint8Array([1]) } });
  const watch = await member.call("/etcdserverpb.Watch/Watch", create, { metadata });
  const { created, canceled, cancelReason } = etcdserverpb.decodeWatchResponse(watch.messages[0]!);
  assert.deepEqual([created, canceled], [true, true]);
  assert.equal(
    cancelReason,
    "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
  );
});

test("Authenticate returns a working token, and rejects the same requests as etcd", async () => {
  const member = new ServedMemberAlone();
  const path = "/etcdserverpb.Auth/Authenticate";
  const off = await member.call(path, login);
  assert.equal(off.errorText, "etcdserver: authentication is not enabled");
  const on = memberWithRoot();
  const add = { name: "np", options: { noPassword: true } };
  on.apply(
    AuthField.USER_ADD,
    etcdserverpb.encodeAuthUserAddRequest(add),
    on.store.auth.rootCaller,
  );
  const tries: [name: string, password: string, text: string][] = [
    ["root", "bad", "etcdserver: authentication failed, invalid user ID or password"],
    ["root", "", "etcdserver: authentication failed, invalid user ID or password"],
    ["nobody", "pw", "etcdserver: authentication failed, invalid user ID or password"],
    ["np", "", "auth: authentication failed, password was given for no password user"],
  ];
  for (const [name, password, text] of tries) {
    const request = etcdserverpb.encodeAuthenticateRequest({ name, password });
    assert.equal((await on.call(path, request)).errorText, text);
  }
  const record = await on.call(path, login);
  const { token } = etcdserverpb.decodeAuthenticateResponse(record.messages[0]!);
  assert.equal(token, `tokena.${on.store.appliedIndex - 1}`);
  const written = await on.call("/etcdserverpb.KV/Put", put, { metadata: { token } });
  assert.equal(written.status, 0);
});

test("Authenticate verifies the password again if users changed concurrently", async () => {
  const member = memberWithRoot();
  member.fake.beforeApply = () => {
    const request = {
      name: "root",
      hashedPassword: Buffer.from("hash(new)").toString("base64"),
    };
    member.apply(
      AuthField.USER_CHANGE_PASSWORD,
      etcdserverpb.encodeAuthUserChangePasswordRequest(request),
      member.store.auth.rootCaller,
    );
  };
  const record = await member.call("/etcdserverpb.Auth/Authenticate", login);
  assert.match(record.errorText, /authentication failed/);
});

test("user and role names are limited to the maximum key size of etcd's database", async () => {
  const member = new ServedMemberAlone();
  const add = async (name: string): Promise<readonly string[]> => {
    const user = etcdserverpb.encodeAuthUserAddRequest({ name, password: "pw" });
    const role = etcdserverpb.encodeAuthRoleAddRequest({ name });
    return [
      (await member.call("/etcdserverpb.Auth/UserAdd", user)).errorText,
      (await member.call("/etcdserverpb.Auth/RoleAdd", role)).errorText,
    ];
  };
  assert.deepEqual(await add("é".repeat(16_384)), ["", ""]);
  const rejection = "etcdserver: request is too large";
  assert.deepEqual(await add(`${"é".repeat(16_384)}x`), [rejection, rejection]);
  assert.equal(member.fake.effects, 2);
});

test("passwords are hashed in the log, and in plaintext only while a 3.4 member must read them", async () => {
  const member = new ServedMemberAlone();
  const proposed: etcdserverpb.AuthUserAddRequest[] = [];
  const { apply } = member.fake;
  member.fake.apply = (field, request, caller) => {
    if (field === AuthField.USER_ADD) proposed.push(etcdserverpb.decodeAuthUserAddRequest(request));
    return apply.call(member.fake, field, request, caller);
  };
  const path = "/etcdserverpb.Auth/UserAdd";
  const add = (name: string, password: string, noPassword = false): Uint8Array =>
    etcdserverpb.encodeAuthUserAddRequest({
      name,
      password,
      hashedPassword: "sent by the client",
      options: { noPassword },
    });
  await member.call(path, add("a", "secret"));
  await member.call(path, add("b", "secret", true));
  member.store.members.setClusterVersion("3.4.0");
  await member.call(path, add("c", "secret"));
  const hash = Buffer.from("hash(secret)").toString("base64");
  assert.deepEqual(
    proposed.map(({ name, password, hashedPassword: sent }) => [name, password, sent]),
    [
      ["a", "", hash],
      ["b", "", ""],
      ["c", "secret", hash],
    ],
  );
  const long = await member.call(path, add("d", "x".repeat(73)));
  assert.equal(long.errorText, "bcrypt: password length exceeds 72 bytes");
  const change = etcdserverpb.encodeAuthUserChangePasswordRequest({
    name: "a",
    password: "é".repeat(37),
  });
  const tooLong = await member.call("/etcdserverpb.Auth/UserChangePassword", change);
  assert.equal(tooLong.errorText, "bcrypt: password length exceeds 72 bytes");
});
