/** Tests a gRPC proxy process in front of a member that has authentication enabled. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import {
  freePorts,
  kvorumServer,
  MemberProcess,
  PeerProcess,
  repositoryRoot,
  TemporaryDirectory,
} from "@kvorum/testkit";

const ROOT = { name: "root", password: "pw" };
let member: MemberProcess;
let proxy: PeerProcess;
const ports = { member: 0, proxy: 0, metrics: 0 };

function post(port: number, path: string, body: object, headers: Record<string, string> = {}) {
  return fetch(`http://127.0.0.1:${port}/v3/${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
  });
}

async function logIn(port: number): Promise<{ authorization: string }> {
  const { token } = (await (await post(port, "auth/authenticate", ROOT)).json()) as {
    token: string;
  };
  return { authorization: token };
}

before(async () => {
  member = await MemberProcess.start({ command: kvorumServer()!, flags: ["--bcrypt-cost=4"] });
  ports.member = member.clientPort;
  [ports.proxy, ports.metrics] = (await freePorts(2)) as [number, number];
  await post(ports.member, "auth/user/add", ROOT);
  await post(ports.member, "auth/user/grant", { user: "root", role: "root" });
  assert.ok((await post(ports.member, "auth/enable", {})).ok);
  proxy = new PeerProcess(join(repositoryRoot, "bin", "etcd"), [
    "grpc-proxy",
    "start",
    `--endpoints=${member.clientUrl}`,
    `--listen-addr=127.0.0.1:${ports.proxy}`,
    `--metrics-addr=http://127.0.0.1:${ports.metrics}`,
    "--namespace=team/",
  ]);
  await proxy.eventually(async () =>
    assert.ok((await fetch(`http://127.0.0.1:${ports.proxy}/health`)).ok),
  );
});
after(() => Promise.all([proxy.stop(), member.dispose()]));

test("/version returns a member's versions", async () => {
  assert.match(
    await (await fetch(`http://127.0.0.1:${ports.proxy}/version`)).text(),
    /^\{"etcdserver":"3\./,
  );
});

test("the JSON gateway writes, watches and renews within the namespace", async () => {
  const root = await logIn(ports.proxy);
  const [key, value] = [btoa("k"), btoa("val")];
  const watch = await post(ports.proxy, "watch", { create_request: { key } }, root);
  await post(ports.proxy, "lease/grant", { ID: 7, TTL: 600 }, root);
  assert.match(
    await (await post(ports.proxy, "lease/keepalive", { ID: 7 }, root)).text(),
    /"TTL":"600"/,
  );
  assert.ok((await post(ports.proxy, "kv/put", { key, value }, root)).ok);
  const stored = await post(ports.member, "kv/range", { key: btoa("team/k") }, root);
  assert.ok((await stored.text()).includes(value));
  let events = "";
  for await (const chunk of watch.body!) {
    events += Buffer.from(chunk).toString();
    if (events.includes(value)) break;
  }
  assert.ok(events.includes(`"key":"${key}"`), events);
});

test("the JSON gateway serves no anonymous caller, web page or metrics port", async () => {
  const root = await logIn(ports.proxy);
  const cached = { key: btoa("k"), serializable: true };
  assert.ok((await post(ports.proxy, "kv/range", cached, root)).ok);
  assert.match(await (await post(ports.proxy, "kv/range", cached)).text(), /user name is empty/);
  assert.equal(
    (await post(ports.proxy, "kv/range", cached, { ...root, origin: "http://page.test" })).status,
    403,
  );
  assert.equal((await post(ports.metrics, "kv/range", cached, root)).status, 404);
});

test("an import is validated within the namespace, and commands that check the members refuse", (t) => {
  const directory = TemporaryDirectory.create({ name: "proxy" });
  t.after(() => directory.remove());
  const kvorum = (port: number, ...words: string[]) => {
    const connection = [`--endpoints=127.0.0.1:${port}`, `--user=${ROOT.name}:${ROOT.password}`];
    const { status, stdout, stderr } = spawnSync(
      join(repositoryRoot, "bin", "kvorum"),
      [...words, ...connection],
      { cwd: directory.path, encoding: "utf8" },
    );
    return `${status} ${stdout}${stderr}`;
  };
  writeFileSync(join(directory.path, "schema.json"), '{"type":"object"}');
  writeFileSync(join(directory.path, "keys.json"), '{"db/a":"1"}');
  assert.match(kvorum(ports.member, "schema", "set", "team/db/", "schema.json"), /^0 /);
  assert.match(kvorum(ports.proxy, "import", "keys.json"), /^[^0].*"team\/db\/a" violates/s);
  assert.match(kvorum(ports.proxy, "schema", "set", "db/", "schema.json"), /^1 .*is a gRPC proxy/s);
  assert.match(kvorum(ports.proxy, "schema", "check"), /^1 .*is a gRPC proxy/s);
  assert.match(kvorum(ports.member, "init", "--local", "a"), /^0 /);
  assert.match(
    kvorum(ports.proxy, "cert", "revoke", "a"),
    /^3 .*nothing was revoked, because a gRPC proxy/s,
  );
});
