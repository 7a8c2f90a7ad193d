/** Tests that `/rpc?member=` sends the caller's token only to the member that it names. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { freePorts, until } from "@kvorum/base/testing";
import type { Extension } from "@kvorum/server-core/extension";
import {
  basic,
  clusterFlags,
  enableAuth,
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

  const { json, text } = await api.send(`POST /rpc/maintenance/status?member=${ID.toString(16)}`, {
    headers: basic("root", "pw"),
  });
  assert.equal(json.header?.member_id, ID.toString(), text);
  assert.deepEqual([open.tokens, locked.tokens], [[""], [""]]);
  assert.deepEqual(
    target.tokens.map((token) => token !== ""),
    [false, true, true],
  );
});
