import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { after, before, describe, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed, until } from "@kvorum/base/testing";
import type * as pb from "@kvorum/proto/etcdserverpb";
import {
  type CertificateFiles,
  Cluster,
  clusterPrograms,
  freePorts,
  IS_DRILL,
  MemberProcess,
  OpensslCa,
  RawClient,
  referenceServer,
  skipWithout,
  skipWithoutPrograms,
  TemporaryDirectory,
} from "@kvorum/testkit";
import {
  basic,
  enableAuth,
  PlainClient,
  startTestMember,
  startWithApi,
} from "@kvorum/testkit/features";
import { MirroredOperations } from "./testing/mirrored-operations.ts";

const SEED = testSeed(31);
const STEPS = Number(process.env["KVORUM_STEPS"] ?? (IS_DRILL ? 500 : 150));

async function compare(api: PlainClient, referencePort: number): Promise<void> {
  using reference = await RawClient.connect({ port: referencePort });
  const operations = new MirroredOperations(api, reference, new SeededRandom(SEED));
  for (let step = 0; step < STEPS; step++) await operations.step();
  assert.deepEqual([...operations.statuses].sort(), [200, 201, 400, 404, 410, 412]);
}

test(`random operations agree with gRPC (seed ${SEED})`, async (t) => {
  const [{ api }, { server }] = await Promise.all([startWithApi(t), startTestMember(t)]);
  await compare(api, server.clientPorts[0]!);
});

describe("with two Go members", { skip: skipWithoutPrograms(["kvorum", "go"]) }, () => {
  let cluster: Cluster;
  let api: PlainClient;
  before(async () => {
    const programs = clusterPrograms(["kvorum", "go", "go"]);
    cluster = await Cluster.start({ programs, flags: ["--bcrypt-cost=4"] });
    await cluster.moveLeader(cluster.members[1]!);
    api = new PlainClient(cluster.members[0]!.clientUrl);
  });
  after(() => cluster.dispose());
  const idOf = (index: number) => cluster.members[index]!.id.toString(16);

  test(`random operations agree with gRPC on Go etcd (seed ${SEED})`, async () => {
    await using reference = await MemberProcess.start({ command: referenceServer()! });
    await compare(api, reference.clientPort);
    const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
    using expected = await RawClient.connect({ port: reference.clientPort });
    const [ours, theirs] = await Promise.all(
      [await cluster.members[2]!.control(), expected].map((client) =>
        client.invoke<pb.RangeResponse>("KV/Range", everything),
      ),
    );
    assert.deepEqual(ours!.kvs, theirs!.kvs);
  });

  test("lease details and locks work under a Go leader", async () => {
    const { lease } = (await api.send("POST /locks/job?ttl=10m")).json;
    assert.equal((await api.send(`POST /leases/${lease}/renew`)).json.ttl, 600);
    const { details } = (await api.send(`GET /leases?details=true&cursor=${lease}`)).json;
    assert.deepEqual([details[0].grantedTtl, details[0].keyCount], [600, 1]);
    assert.equal((await api.send("GET /lock-queues")).json.queues[0].holder.lease, lease);
  });

  test("status and maintenance reach the Go members with the caller's credentials", async () => {
    const call = async (method: string, body: object, headers = {}) => {
      const { status, text } = await api.send(`POST /rpc/${method}`, { body, headers });
      assert.equal(status, 200, text);
    };
    for (const name of ["root", "alice"]) await call("auth/user/add", { name, password: "pw" });
    await call("auth/role/add", { name: "root" });
    await call("auth/user/grant", { user: "root", role: "root" });
    await call("auth/enable", {});
    const root = { ...basic("root", "pw"), "user-agent": "curl/8" };
    const alice = basic("alice", "pw");
    const report = async () => (await api.send("GET /cluster", { headers: root })).json;
    const hasNoStatus = ({ status }: { status: unknown }) => status === null;
    let { leader, members } = await report();
    // On a busy host, a member can miss the 2 s timeout of a status request.
    for (let retries = 10; retries > 0 && members.some(hasNoStatus); retries--)
      ({ leader, members } = await report());
    assert.equal(leader, idOf(1));
    const kinds = members.map(({ name, status }: (typeof members)[0]) => [
      name,
      status.kvorumVersion === null,
      status.dbSize > 0,
    ]);
    assert.deepEqual(kinds.sort(), [
      ["m1", false, true],
      ["m2", true, true],
      ["m3", true, true],
    ]);
    const defragment = `maintenance/defragment?member=${idOf(2)}`;
    assert.equal((await api.send(`POST /rpc/${defragment}`, { headers: alice })).status, 403);
    await call(defragment, {}, root);
    assert.match(cluster.members[2]!.output, /defragment/);
    const targetID = cluster.members[0]!.id.toString();
    await call(`maintenance/transfer-leadership?member=${idOf(1)}`, { targetID }, root);
    await until(async () => (await report()).leader === idOf(0));
    await call("auth/disable", {}, root);
  });

  test("without quorum, stale reads and the cluster report work, and streams stay resumable", async (t) => {
    const revision = await api.put("kept", "value");
    const next = await api.watch(t, "key=kept");
    await next();
    await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
    assert.equal((await next())?.data.code, "NoLeader");
    assert.equal(await next(), null);
    const { status, headers, json } = await api.send("PUT /keys/kept");
    assert.deepEqual([status, headers["retry-after"], json.outcome], [503, "1", "did not happen"]);
    assert.equal((await api.send("GET /keys/kept")).status, 503);
    assert.equal((await api.send("GET /keys/kept?stale=true")).text, "value");
    assert.equal((await api.send("GET /keys/kept?maxStale=100ms")).json.code, "TooStale");
    const stream = await api.send("GET /watch?key=kept", {
      headers: { "last-event-id": `${revision}` },
    });
    assert.equal(stream.status, 200);
    assert.match(stream.text, RegExp(`^id: ${revision}\nretry: 1000\n\nevent: problem\n`));
    const report = (await api.send("GET /cluster")).json;
    const reachable = report.members.filter((member: { reachable: boolean }) => member.reachable);
    assert.deepEqual([report.leader, reachable.length], [null, 1]);
    const forwarded = await api.send(`POST /rpc/maintenance/status?member=${idOf(1)}`);
    assert.deepEqual([forwarded.status, forwarded.json.code], [502, "MemberUnreachable"]);
  });
});

test("a client certificate identifies the caller, and members reach each other over TLS", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const directory = TemporaryDirectory.create({ name: "plain-api-tls" });
  t.after(() => directory.remove());
  const ca = new OpensslCa(directory.path);
  const [server, alice] = ["server", "alice"].map((name) =>
    ca.issue({ name, commonName: name, alternativeNames: "IP:127.0.0.1" }),
  ) as [CertificateFiles, CertificateFiles];
  const [peerPorts, securePorts] = await freePorts(4).then((ports) => [ports.splice(2), ports]);
  const peerUrls = peerPorts!.map((port) => `http://127.0.0.1:${port}`);
  const [first] = await Promise.all(
    peerUrls.map((peerUrl, at) =>
      startTestMember(t, {
        flags: [
          `--name=m${at}`,
          `--initial-cluster=m0=${peerUrls[0]},m1=${peerUrls[1]}`,
          `--listen-peer-urls=${peerUrl}`,
          `--initial-advertise-peer-urls=${peerUrl}`,
          `--listen-client-urls=http://127.0.0.1:0,https://127.0.0.1:${securePorts![at]}`,
          `--advertise-client-urls=https://127.0.0.1:${securePorts![at]}`,
          `--cert-file=${server.cert}`,
          `--key-file=${server.key}`,
          `--trusted-ca-file=${ca.cert}`,
          "--client-cert-auth",
        ],
      }),
    ),
  );
  await enableAuth(first!.etcd);
  const send = async (method: string, path: string, headers = {}) => {
    const [cert, key, trusted] = [alice.cert, alice.key, ca.cert].map((file) => readFileSync(file));
    const url = `https://127.0.0.1:${securePorts![0]}/api/v1${path}`;
    const sent = request(url, { method, headers, cert, key, ca: trusted, agent: false }).end();
    const [response] = await once(sent, "response");
    return { status: response.statusCode, json: JSON.parse((await response.toArray()).join("")) };
  };
  assert.equal((await send("GET", "/me")).json.user, "alice");
  assert.equal((await send("PUT", "/keys/alice/a")).status, 201);
  assert.equal((await send("PUT", "/keys/bob/a")).status, 403);
  assert.equal((await send("PUT", "/keys/alice/a", { origin: "https://localhost:1" })).status, 403);
  assert.equal((await send("GET", "/me", basic("alice", "wrong"))).status, 401);
  const { members } = (await send("GET", "/cluster")).json;
  const { id } = members.find(({ name }: { name: string }) => name === "m1");
  const path = `/rpc/maintenance/status?member=${id}`;
  assert.equal((await send("POST", path)).status, 403);
  await until(async () =>
    (await send("GET", "/cluster")).json.members.every(
      ({ clientUrls }: { clientUrls: string[] }) => clientUrls.length > 0,
    ),
  );
  const { json } = await send("POST", path, basic("root", "pw"));
  assert.equal(json.header?.member_id, BigInt(`0x${id}`).toString(), JSON.stringify(json));
  const ids = {
    "x-etcd-cluster-id": BigInt(json.header.cluster_id).toString(16),
    "x-raft-to": id,
  };
  const asPeer = async (method: string, headers: Record<string, string>) => {
    const url = `${peerUrls[1]}/kvorum/maintenance/${method}`;
    const response = await fetch(url, { method: "POST", headers: { ...ids, ...headers } });
    await response.arrayBuffer();
    return `${response.status} ${response.headers.get("grpc-status")}`;
  };
  assert.equal(await asPeer("Hash", { "x-kvorum-caller": "user=root" }), "200 0");
  // A sender with auth disabled has not checked its caller.
  assert.equal(await asPeer("Hash", { "x-kvorum-caller": "user=" }), "200 3");
  assert.equal(await asPeer("Hash", { "x-raft-to": "1" }), "412 null");
  assert.equal(await asPeer("Hash", { "x-etcd-cluster-id": "1" }), "412 null");
  assert.equal(await asPeer("Snapshot", {}), "404 null");
});
