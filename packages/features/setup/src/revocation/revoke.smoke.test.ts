import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { connect, type TLSSocket } from "node:tls";
import { RECORD_ROLES } from "@kvorum/feature-kit";
import { extensions } from "@kvorum/features";
import { Etcd } from "@kvorum/library";
import { freePorts, until } from "@kvorum/testkit";
import { startTestMember } from "@kvorum/testkit/features";
import { Workspace } from "../testing/workspace.ts";

/** @param unable - the members that lack the extension */
async function startCluster(t: TestContext, names: readonly string[], unable = "") {
  const space = new Workspace(Date.now());
  t.after(() => space[Symbol.dispose]());
  await space.init("--local", ...names);
  await space.cert("issue", "app");
  const ports = await Promise.all(names.map(() => freePorts(4)));
  const url = (index: number, port: number) => `https://127.0.0.1:${ports[index]![port]}`;
  const start = (name: string, index: number) =>
    startTestMember(t, {
      extensions: extensions.filter((one) => name !== unable || one.name !== "revocations"),
      flags: Object.entries({
        name,
        "listen-client-urls": url(index, 0),
        "advertise-client-urls": url(index, 0),
        "listen-peer-urls": url(index, 1),
        "initial-advertise-peer-urls": url(index, 1),
        "listen-metrics-urls": url(index, 2),
        "listen-consul-urls": url(index, 3),
        "initial-cluster": names.map((one, at) => `${one}=${url(at, 1)}`).join(),
        "heartbeat-interval": 50,
        "election-timeout": 500,
        "root-password-file": space.path(`${name}/initial-root-password`),
        "client-cert-auth": true,
        "cert-file": space.path(`${name}/server.crt`),
        "key-file": space.path(`${name}/server.key`),
        "trusted-ca-file": space.path("ca/ca.crt"),
        "peer-cert-file": space.path(`${name}/peer.crt`),
        "peer-key-file": space.path(`${name}/peer.key`),
        "peer-trusted-ca-file": space.path("ca/peer-ca.crt"),
      }).map(([flag, value]) => `--${flag}=${value}`),
    });
  const members = await Promise.all(names.map(start));
  const pair = (stem: string) => ({
    cert: readFileSync(space.path(`${stem}.crt`)),
    key: readFileSync(space.path(`${stem}.key`)),
  });
  const as = (stem: string) => [
    ...[`--dir=${space.out}`, `--endpoints=${url(0, 0)}`, `--cacert=${space.path("ca/ca.crt")}`],
    ...[`--cert=${space.path(`${stem}.crt`)}`, `--key=${space.path(`${stem}.key`)}`],
  ];
  const kvorum = async (...words: string[]) => {
    const { exit, stdout, stderr } = await space.run([...words, ...as("admin/root")]);
    return `${exit} ${stdout}${stderr}`;
  };
  /** Resolves with the connection after a response, or with null if it is rejected. */
  const open = (port: number, identity: ReturnType<typeof pair>) =>
    new Promise<TLSSocket | null>((resolve) => {
      const socket = connect({ host: "127.0.0.1", port, ...identity, rejectUnauthorized: false });
      t.after(() => socket.destroy());
      socket.on("error", () => {}).write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
      socket.on("data", () => resolve(socket)).on("close", () => resolve(null));
    });
  return { space, members, ports, url, pair, as, kvorum, open };
}

test("a revoked key loses its connections on every listener, and stays revoked", async (t) => {
  const { space, ports, url, pair, as, kvorum, open } = await startCluster(t, ["a"]);
  const [client, , metrics, consul] = ports[0]!;
  const listeners = [client!, metrics!, consul!];
  const leaked = pair("clients/app/app");
  cpSync(space.path("clients/app"), space.outside("app"), { recursive: true });
  const sockets = await Promise.all(listeners.map((port) => open(port, leaked)));
  const closed = sockets.map((socket) => new Promise((done) => socket!.once("close", done)));
  const kept = (await open(client!, pair("admin/root")))!;
  await space.rejects(["cert", "revoke", "root", ...as("clients/app/app")], /user name not found/);

  assert.match(await kvorum("cert", "revoke", "app"), /^0 Revoked.*Every member.*restore/s);
  await Promise.all(closed);
  assert.equal(kept.closed, false);
  assert.ok(existsSync(space.path("revoked/app-1/app.key")));
  for (const port of listeners) assert.equal(await open(port, leaked), null);
  await space.rejects(
    ["cert", "renew", space.outside("app/app.crt"), "--dir", space.out],
    /revoked/,
  );
  await space.cert("issue", "app");
  assert.ok(await open(client!, pair("clients/app/app")));
  assert.deepEqual((await space.states()).slice(2, 4), ["app revoked", "app valid"]);

  const tls = { ...pair("admin/root"), ca: space.read("ca/ca.crt") };
  using etcd = new Etcd({ endpoints: [url(0, 0)], tls });
  await etcd.raw.kv.deleteRange({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
  assert.equal(await open(client!, leaked), null);
  await etcd.auth.deleteRole(RECORD_ROLES.revocations);
  assert.match(await kvorum("doctor", "--window=1s"), /^2 .*app is revoked only in/s);
  assert.match(await kvorum("cert", "revoke", space.path("ca/revoked")), /^0 /);
  assert.equal(await open(client!, leaked), null);
  assert.ok(await open(client!, pair("clients/app/app")));
});

test("the administrator's key can be revoked only after it has a successor", async (t) => {
  const { space, ports, pair, as, kvorum, open } = await startCluster(t, ["a"]);
  const old = pair("admin/root");
  await space.rejects(["cert", "revoke", "root", ...as("admin/root")], /last administrator/);
  using other = new Workspace(Date.now());
  await other.init("--local", "a");
  await other.rejects(
    ["cert", "revoke", "root", ...as("admin/root"), `--dir=${other.out}`],
    /not those of the cluster/,
  );

  await space.cert("issue", "root", "--new-key");
  assert.match(await kvorum("cert", "revoke", space.path("admin/root.crt")), /^0 /);
  assert.equal(await open(ports[0]![0]!, old), null);
  assert.deepEqual(pair("admin/root"), pair("clients/root/root"));
  await space.rejects(["cert", "revoke", "root", ...as("admin/root")], /last administrator/);
});

test("a member's keys can be revoked once they are replaced, even if a member cannot enforce it", async (t) => {
  const { space, members, ports, url, pair, as, kvorum, open } = await startCluster(
    t,
    ["a", "b", "c"],
    "c",
  );
  const refuses = (target: string, message: RegExp) =>
    space.rejects(["cert", "revoke", target, ...as("admin/root")], message);
  await refuses("b", /member b uses/);
  await refuses(space.path("c/peer.crt"), /member c may use/);

  const old = pair("b/peer");
  const socket = (await open(ports[0]![1]!, old))!;
  await space.cert("issue", "b", "--new-key");
  const result = await kvorum("cert", "revoke", space.path("replaced/b-1"));
  assert.match(result, /^1 Revoked.*is stored, but .*\n {2}c runs Go etcd[^\n]*\n$/s);
  await until(() => socket.closed);
  assert.equal(await open(ports[0]![1]!, old), null);

  const words = ["cert", "revoke", space.path("replaced/b-1"), ...as("admin/root")];
  const viaC = words.map((word) => word.replace(url(0, 0), url(2, 0)));
  assert.match((await space.run(viaC)).stderr, /\n {2}c runs Go etcd/);

  await members[2]!.server.stop();
  await refuses("c", /member c may use/);
  // This needs a quorum, so b has reconnected with its new key.
  assert.match(
    await kvorum("cert", "revoke", "app", "--command-timeout=1m"),
    /^1 .*c does not respond/s,
  );
});
