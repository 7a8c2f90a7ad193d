import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { freePorts, kvorumServer, MemberProcess, skipWithout } from "@kvorum/testkit";
import { MAX_KV_LIST_BYTES } from "./limits.ts";
import { sendTo, startWithChecker } from "./testing/consul-member.ts";
import { startVault } from "./testing/vault.ts";

test("Vault restarts and stays unsealed with a listing of leases above 16 MiB", {
  skip: skipWithout("vault"),
}, async (t) => {
  const { ok, port } = await startWithChecker(t);
  const first = await startVault(t, port);
  const { keys, root_token: root } = await first.call("sys/init", "", {
    secret_shares: 1,
    secret_threshold: 1,
  });
  await first.call("sys/unseal", "", { key: keys[0] });
  // The suffix is part of each lease's key, so that few tokens reach the size.
  const [suffix, count] = ["s".repeat(32_000), 550];
  await first.call("auth/token/roles/app", root, { path_suffix: suffix });
  let token = "";
  for (let created = 0; created < count; created++)
    token = (await first.call("auth/token/create/app", root, { ttl: "1h", policies: ["default"] }))
      .auth.client_token;
  const folder = `auth/token/create/app/${suffix}/`;
  const { text } = await ok(`GET kv/vault/sys/expire/id/${folder}?keys&separator=/`);
  assert.ok(text.length > MAX_KV_LIST_BYTES);
  await first.peer.stop("SIGTERM");

  const second = await startVault(t, port);
  await second.call("sys/unseal", "", { key: keys[0] });
  await second.peer.eventually(async () =>
    assert.match(second.peer.output, /lease restore complete|error restoring leases/),
  );
  assert.match(second.peer.output, /lease restore complete/);
  assert.equal((await second.call("auth/token/lookup-self", token)).data.role, "app");
  assert.equal((await second.call("sys/seal-status")).sealed, false);
});

test("a member with a 256 MB heap lists 400,000 keys and 200 MB while other clients stall", async (t) => {
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const server = kvorumServer()!;
  const member = await MemberProcess.start({
    command: { ...server, argv: [process.execPath, "--max-old-space-size=256", ...server.argv] },
    flags: [`--listen-consul-urls=${url}`],
  });
  t.after(() => member.dispose());
  const etcd = new Etcd({ endpoints: [member.endpoint] });
  t.after(() => etcd.close());
  const [count, value] = [400_000, "v".repeat(500)];
  const nameOf = (id: number) => `leases/${String(id).padStart(64, "0")}`;
  for (let start = 0; start < count; start += 125)
    await etcd.transaction({
      do: Array.from({ length: 125 }, (_, at) => ({ put: `consul/${nameOf(start + at)}`, value })),
    });
  const stalled = Array.from({ length: 50 }, () => get(`${url}/v1/kv/?recurse`, { agent: false }));
  await Promise.all(stalled.map((request) => once(request, "response")));

  assert.deepEqual((await sendTo(url, "GET kv/?keys&separator=/")).json, ["leases/"]);
  const names: string[] = (await sendTo(url, "GET kv/leases/?keys&separator=/")).json;
  const entries: { Key: string; Value: string }[] = (await sendTo(url, "GET kv/?recurse")).json;
  assert.deepEqual([names.length, entries.length], [count, count]);
  assert.ok(
    entries.every(
      ({ Key, Value }, id) => Key === nameOf(id) && Key === names[id] && atob(Value) === value,
    ),
  );
  for (const request of stalled) request.destroy();
  assert.equal((await sendTo(url, "DELETE kv/?recurse")).json, true);
  assert.equal((await sendTo(url, "GET kv/?recurse")).status, 404);
});
