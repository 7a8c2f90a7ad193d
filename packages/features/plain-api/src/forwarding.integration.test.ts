/** Tests the requests that a member sends to others for its caller: `/rpc?member=` and `/logout`. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { freePorts, until } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import type { Extension } from "@kvorum/server/extension";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";
import {
  basic,
  clusterFlags,
  enableAuth,
  PlainClient,
  startTestMember,
  startWithApi,
} from "@kvorum/testkit/features";

/** Starts a member that records the token of each Status call, or "" if the call has none. */
async function startRecorder(t: TestContext, flags: readonly string[] = []) {
  const tokens: string[] = [];
  const recorder: Extension = {
    name: "recorder",
    flags: {},
    isEnabled: () => true,
    load: async () => ({
      start: (host) =>
        host.intercept((request) => {
          if (request.method.endsWith("/Status")) tokens.push(request.header("token") ?? "");
          return undefined;
        }),
    }),
  };
  return { ...(await startTestMember(t, { extensions: [recorder], flags })), tokens };
}

test("a forwarded call verifies the member before it sends the caller's token", async (t) => {
  const [open, locked] = await Promise.all([startRecorder(t), startRecorder(t)]);
  await enableAuth(locked.etcd);
  const flags = await clusterFlags(2);
  // URLs are tried in sorted order, and "localhost" sorts after the other servers' addresses.
  const [port] = await freePorts(1);
  const [{ api, etcd }, target] = await Promise.all([
    startWithApi(t, { flags: flags[0]! }),
    startRecorder(t, [
      ...flags[1]!,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--advertise-client-urls=${open.url},${locked.url},http://localhost:${port}`,
    ]),
  ]);
  const findTarget = async () =>
    (await etcd.raw.cluster.memberList({})).members.find(({ name }) => name === "m1");
  await until(async () => (await findTarget())?.clientURLs.length === 3);
  const { ID } = (await findTarget())!;
  await enableAuth(etcd);
  await until(() =>
    target.etcd.raw.maintenance.status({}).then(
      () => false,
      () => true,
    ),
  );
  target.tokens.length = 0;

  const { json, text } = await api.send(`POST /rpc/maintenance/alarm?member=${ID.toString(16)}`, {
    headers: basic("root", "pw"),
  });
  assert.equal(json.header?.member_id, ID.toString(), text);
  assert.deepEqual([open.tokens, locked.tokens], [[""], [""]]);
  assert.deepEqual(
    target.tokens.map((token) => token !== ""),
    [false, true],
  );
});

test("a member that wants a login only for the call itself does not sign the caller out", async (t) => {
  const strict: Extension = {
    name: "strict",
    flags: {},
    isEnabled: () => true,
    load: async () => ({
      start: (host) =>
        host.intercept((request) => {
          const { status, message } = new RequestError("UserEmpty");
          if (request.method.endsWith("/Alarm")) request.reject(status, message);
          return undefined;
        }),
    }),
  };
  const flags = await clusterFlags(2);
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const [{ api, etcd }] = await Promise.all([
    startWithApi(t, { flags: flags[0]! }),
    startTestMember(t, { extensions: [strict], flags: [...flags[1]!, ...urls] }),
  ]);
  const findTarget = async () =>
    (await etcd.raw.cluster.memberList({})).members.find(({ name }) => name === "m1");
  await until(async () => (await findTarget())?.clientURLs.length === 1);
  const { ID } = (await findTarget())!;
  const { json } = await api.send(`POST /rpc/maintenance/alarm?member=${ID.toString(16)}`);
  assert.equal(json.code, "MemberUnreachable");
  assert.match(json.detail, /user name is empty .+ sign in with a password, or run etcdctl/);
});

async function startSecured(t: TestContext, flags: string[] = []) {
  const members = await Promise.all(
    (await clusterFlags(3)).map((own) => startWithApi(t, { flags: [...own, ...flags] })),
  );
  await enableAuth(members[0]!.etcd);
  for (const { api } of members)
    await until(async () => (await api.send("GET /me")).status === 401);
  const login = async (user: string, password: string) => {
    const { token } = (await members[0]!.api.send("POST /login", { body: { user, password } }))
      .json;
    return { headers: { authorization: `Bearer ${token}` } };
  };
  return { members, login };
}

test("a token that only the serving member has renewed administers every member", async (t) => {
  const { members, login } = await startSecured(t, ["--auth-token-ttl=2"]);
  const { api } = members[0]!;
  const root = await login("root", "pw");
  const cluster = async () => (await api.send("GET /cluster", root)).json;
  // A request to the other members would renew the token there.
  const expiry = Date.now() + 2500;
  await until(async () => (await api.send("GET /me", root)).status === 200 && Date.now() > expiry);
  assert.equal((await members[1]!.api.send("GET /me", root)).status, 401);

  for (const name of ["m1", "m2"]) {
    const { leader, members: all } = await cluster();
    const { id } = all.find((member: { name: string }) => member.name === name);
    const body = { targetID: BigInt(`0x${id}`).toString() };
    for (const [path, options] of [
      [`transfer-leadership?member=${leader}`, { ...root, body }],
      [`defragment?member=${id}`, root],
    ] as const) {
      const { status, text } = await api.send(`POST /rpc/maintenance/${path}`, options);
      assert.equal(status, 200, text);
    }
    await until(async () => (await cluster()).leader === id);
  }
});

for (const flags of [[], ["--auth-token-sharing"]]) {
  test(`a logout revokes only its token, on every member ${flags}`, async (t) => {
    const { members, login } = await startSecured(t, flags);
    const [first, second] = [await login("alice", "secret"), await login("alice", "secret")];
    assert.deepEqual((await members[1]!.api.send("POST /logout", first)).json, {
      stillValidOn: [],
    });
    for (const { api } of members) {
      assert.equal((await api.send("GET /keys/alice/a", first)).status, 401);
      assert.equal((await api.send("GET /keys/alice/a", second)).status, 404);
    }
    await members[2]!.server.stop();
    assert.deepEqual((await members[1]!.api.send("POST /logout", second)).json, {
      stillValidOn: ["m2"],
    });
  });
}

test("a token stays revoked after a crash", async (t) => {
  const flags = ["--bcrypt-cost=4", "--backend-batch-interval=1h"];
  const member = await MemberProcess.start({ command: kvorumServer()!, flags });
  t.after(() => member.dispose());
  const api = new PlainClient(member.clientUrl);
  await api.send("POST /rpc/auth/user/add", { body: { name: "root", password: "pw" } });
  await api.send("POST /rpc/auth/user/grant", { body: { user: "root", role: "root" } });
  await api.send("POST /rpc/auth/enable", { body: {} });
  const { token } = (await api.send("POST /login", { body: { user: "root", password: "pw" } }))
    .json;
  const headers = { authorization: `Bearer ${token}` };
  assert.deepEqual((await api.send("POST /logout", { headers })).json, { stillValidOn: [] });
  await member.kill();
  await member.start();
  assert.equal((await api.send("GET /me", { headers })).status, 401);
});
