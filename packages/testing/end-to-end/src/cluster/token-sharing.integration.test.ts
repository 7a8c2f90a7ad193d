/** Tests --auth-token-sharing with a client that never logs in again. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, type ClusterMember, kvorumServer, MemberProcess, until } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";

const FLAGS = ["--auth-token-sharing", "--unsafe-no-fsync", "--bcrypt-cost=4"];
const INVALID = "etcdserver: invalid auth token";

type Endpoint = Pick<ClusterMember, "clientUrl">;

async function post({ clientUrl }: Endpoint, path: string, body: object, token?: string) {
  const headers = { connection: "close", ...(token === undefined ? {} : { authorization: token }) };
  const response = await fetch(`${clientUrl}/v3/${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
  });
  return (await response.json()) as {
    token?: string;
    message?: string;
    kvs?: { version: string }[];
  };
}

const logIn = async (member: Endpoint, name = "root") =>
  (await post(member, "auth/authenticate", { name, password: "pw" })).token!;
const read = async (member: Endpoint, token: string) =>
  (await post(member, "kv/range", { key: "aw==" }, token)).message ?? "ok";

async function enableAuth(member: Endpoint): Promise<void> {
  for (const name of ["root", "ann"]) {
    await post(member, "auth/user/add", { name, password: "pw" });
    await post(member, "auth/user/grant", { user: name, role: "root" });
  }
  assert.equal((await post(member, "auth/enable", {})).message, undefined);
}

test("a sole member keeps tokens through a restart, but not with --force-new-cluster or without the flag", async (t) => {
  const member = await MemberProcess.prepare({ command: kvorumServer()!, flags: FLAGS });
  t.after(() => member.dispose());
  await member.start();
  await enableAuth(member);
  const file = join(member.dataDirectory, "member/kvorum.tokens");
  const afterRestart = async (flags: string[]) => {
    const token = await logIn(member);
    await member.stop();
    assert.ok(existsSync(file));
    member.flags = [...FLAGS, ...flags];
    await member.start();
    assert.ok(!existsSync(file));
    return read(member, token);
  };
  assert.equal(await afterRestart([]), "ok");
  assert.equal(await afterRestart(["--force-new-cluster"]), INVALID);
  assert.equal(await afterRestart(["--auth-token-sharing=false"]), INVALID);
});

test("tokens survive a crash and a snapshot unless they were revoked, and new roles fail no write", async (t) => {
  const cluster = await Cluster.start({
    programs: [0, 1, 2].map(() => kvorumServer()!),
    flags: [...FLAGS, "--snapshot-count=10", "--snapshot-catchup-entries=5"],
    peerLink: {},
  });
  t.after(() => cluster.dispose());
  const leader = await cluster.leader();
  const follower = (await cluster.followers())[0]!;
  await enableAuth(leader);
  const [root, ann] = [await logIn(leader), await logIn(leader, "ann")];
  assert.equal(await read(follower, ann), "ok");

  cluster.links.isolate(follower);
  await post(leader, "auth/user/changepw", { name: "ann", password: "pw" }, root);
  let puts = 0;
  for (let i = 0; i < 30; i++, puts += 2) {
    const results = await Promise.all([
      post(leader, "auth/role/add", { name: `role${i}` }, root),
      post(leader, "kv/put", { key: "aw==" }, root),
      post(leader, "kv/put", { key: "aw==" }, root),
    ]);
    assert.deepEqual(
      results.flatMap(({ message }) => message ?? []),
      [],
    );
  }
  assert.equal(
    (await post(leader, "kv/range", { key: "aw==" }, root)).kvs?.[0]?.version,
    `${puts}`,
  );
  const skipped = await logIn(leader);
  // The relays would otherwise deliver the entries that they have buffered.
  for (const relay of cluster.relays) relay.reset();
  cluster.links.heal();
  await until(async () => {
    const result = await read(follower, root);
    assert.notEqual(result, INVALID);
    return result === "ok";
  });
  assert.match(follower.output, /applied snapshot/);
  const results = () => Promise.all([root, skipped, ann].map((token) => read(follower, token)));
  assert.deepEqual(await results(), ["ok", "ok", INVALID]);

  await follower.kill();
  follower.launch();
  await until(async () => (await read(follower, root).catch(String)) === "ok");
  assert.deepEqual(await results(), ["ok", "ok", INVALID]);

  await follower.stop();
  await Promise.all(cluster.up.map((member) => member.kill()));
  const file = join(follower.dataDirectory, "member/kvorum.tokens");
  assert.ok(existsSync(file));
  const { exit, stdout, stderr } = await runKvorum([
    "recover",
    `--data-dir=${follower.dataDirectory}`,
    `--assume-lost=${cluster.members.flatMap((one) => (one === follower ? [] : one.name))}`,
    "--apply",
  ]);
  assert.deepEqual([exit, existsSync(file)], [0, false], stdout + stderr);
});
