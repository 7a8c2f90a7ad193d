/** Tries every linearizable read of every API on a member that has missed a write. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, v3electionpb, v3lockpb } from "@kvorum/proto";
import {
  type ClusterMember,
  clusterPrograms,
  freePorts,
  HANG_LIMIT_MS,
  messageOf,
  pause,
  until,
  withCluster,
} from "@kvorum/testkit";

const METHODS = [...etcdserverpb.methods, ...v3electionpb.methods, ...v3lockpb.methods];
const words = (text: string) => text.trim().split(/\s+/);
const key = new TextEncoder().encode("k");
const get = { requestRange: { key } };
const staleGet = { requestRange: { key, serializable: true } };

/**
 * The method, its path in the JSON gateway, and a request. As in etcd, a Txn without any operation is
 * serializable.
 */
const GRPC_READS: readonly (readonly [string, string | null, object])[] = [
  ["Range", "kv/range", { key }],
  ["Range", "kv/range", { key, rangeEnd: Uint8Array.of(0), countOnly: true }],
  ["Range", "kv/range", { key, revision: 2 }],
  ["RangeStream", null, { key }],
  ["Txn", "kv/txn", { success: [get] }],
  ["Txn", "kv/txn", { success: [staleGet, get] }],
  ["Txn", "kv/txn", { compare: [{ key }], success: [staleGet], failure: [get] }],
  ["Txn", "kv/txn", { success: [{ requestTxn: { success: [get] } }] }],
  ["MemberList", "cluster/member/list", { linearizable: true }],
  ["Alarm", "maintenance/alarm", {}],
  ["AuthStatus", "auth/status", {}],
  ["UserGet", "auth/user/get", { name: "u" }],
  ["UserList", "auth/user/list", {}],
  ["RoleGet", "auth/role/get", { role: "r" }],
  ["RoleList", "auth/role/list", {}],
  ["Leader", "election/leader", { name: key }],
];

/** See docs/spec/api.md 1. */
const OTHER_METHODS = {
  writes:
    words(`Put DeleteRange Compact LeaseGrant LeaseRevoke LeaseKeepAlive MemberAdd MemberRemove
    MemberUpdate MemberPromote MoveLeader Downgrade AuthEnable AuthDisable Authenticate UserAdd
    UserDelete UserChangePassword UserGrantRole UserRevokeRole RoleAdd RoleDelete RoleGrantPermission
    RoleRevokePermission Campaign Proclaim Resign Lock Unlock`),
  // As in etcd, the leader responds without confirming its leadership.
  leader: ["LeaseTimeToLive"],
  local: words("Watch Observe LeaseLeases Status Defragment Hash HashKV Snapshot"),
};

const PLAIN_READS = words(`keys/k keys?key=k keys/k?format=json history/k history?key=k
  range range?count=true range?delimiter=/ range?permitted=true range?revision=2 timeline deletions
  deleted-keys?deletedAt=2 leases?details=true locks/k locks?name=k lock-queues v2-keys?key=/
  services services/web nodes prometheus/targets auth`);
/** Watches, LeaseTimeToLive, and routes that report the member's own state. */
const PLAIN_LOCAL = words(`watch changes leases/1 revisions/1 snapshot cluster doctor stats
  stats/history me openapi.json problems/NoLeader`);

const CONSUL_READS = words(`kv/c kv/c?raw kv/?recurse kv/?keys catalog/services catalog/nodes
  catalog/service/web catalog/node/n catalog/node-services/n health/service/web health/checks/web
  health/state/any health/node/n session/list session/node/n
  session/info/00000000-0000-0000-0000-000000000001 agent/services agent/checks agent/service/web
  agent/health/service/id/web agent/health/service/name/web`);

/** Resolves if the member returns a result. */
type Read = (signal: AbortSignal) => Promise<unknown>;

const json = (body: object) =>
  JSON.stringify(body, (_, value) =>
    value instanceof Uint8Array ? Buffer.from(value).toString("base64") : value,
  );

async function http(url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(url, { headers: { "content-type": "application/json" }, ...init });
  const text = await response.text();
  assert.ok(response.ok, `${url}: ${response.status} ${text}`);
  return text;
}

async function grpc(member: ClusterMember, name: string, message: object): Promise<void> {
  const { path, request } = METHODS.find(({ method }) => method === name)!;
  const client = await member.control();
  const reply = await client.call(path, request.encode(message), { timeoutMs: HANG_LIMIT_MS });
  assert.equal(reply.status, 0, `${name}: ${reply.message}`);
}

function readsOf(member: ClusterMember, consul: string): Map<string, Read> {
  const { clientUrl } = member;
  const reads = new Map<string, Read>();
  const add = (url: string, method = "GET", body: string | null = null) =>
    reads.set(`${method} ${url} ${body ?? ""}`, (signal) => http(url, { method, body, signal }));
  for (const [index, [name, path, request]] of GRPC_READS.entries()) {
    reads.set(`${name} in row ${index + 1}`, () => grpc(member, name, request));
    if (path !== null) add(`${clientUrl}/v3/${path}`, "POST", json(request));
  }
  for (const path of PLAIN_READS) add(`${clientUrl}/api/v1/${path}`);
  add(`${clientUrl}/api/v1/keys/k`, "HEAD");
  add(`${clientUrl}/api/v1/range?prefix=k&dryRun=true`, "DELETE");
  add(`${clientUrl}/api/v1/txn`, "POST", '{"do":[{"get":"k"}]}');
  add(`${clientUrl}/api/v1/txn`, "POST", '{"if":[{"key":"k","version":1}]}');
  for (const path of CONSUL_READS) add(`${consul}/v1/${path}`);
  for (const Verb of ["get", "get-tree"])
    add(`${consul}/v1/txn`, "PUT", json([{ KV: { Verb, Key: "c" } }]));
  for (const path of ["v2/keys/?quorum=true", "readyz", "health"]) add(`${clientUrl}/${path}`);
  return reads;
}

async function populate(member: ClusterMember, consul: string): Promise<void> {
  await grpc(member, "Put", { key });
  await grpc(member, "LeaseGrant", { ID: 1n, TTL: 3600 });
  await grpc(member, "Campaign", { name: key, lease: 1n });
  await grpc(member, "UserAdd", { name: "u", options: { noPassword: true } });
  await grpc(member, "RoleAdd", { name: "r" });
  await http(`${consul}/v1/kv/c`, { method: "PUT", body: "1" });
  await http(`${consul}/v1/agent/service/register`, { method: "PUT", body: json({ Name: "web" }) });
}

/** Returns the names of the linearizable reads that succeed, while stale reads do. */
async function servedReads(member: ClusterMember, consul: string): Promise<string[]> {
  const served: string[] = [];
  const controller = new AbortController();
  void Promise.allSettled(
    [...readsOf(member, consul)].map(([name, read]) =>
      read(AbortSignal.any([controller.signal])).then(() => served.push(name)),
    ),
  );
  // These also show that a faulty read is not merely queued behind the correct ones.
  for (let round = 0; round < 10; round++) {
    await pause(100);
    await grpc(member, "Txn", { success: [staleGet] });
    await http(`${member.clientUrl}/api/v1/range?stale=true`);
    await http(`${consul}/v1/kv/?recurse&stale`);
  }
  controller.abort();
  return [...served];
}

test("every gRPC method is classified", () => {
  const reads = new Set(GRPC_READS.map(([name]) => name));
  assert.deepEqual(
    [...reads, ...Object.values(OTHER_METHODS).flat()].sort(),
    METHODS.map(({ method }) => method).sort(),
  );
});

test("linearizable reads", async (t) => {
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, peerLink: {} }, async (cluster) => {
    const [victim, healthy] = (await cluster.followers()) as [ClusterMember, ClusterMember];
    const consul = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    await victim.stop();
    // A member that has detected the partition rejects some reads before they need a read index.
    victim.flags = [
      "--election-timeout=50000",
      "--enable-plain-api",
      "--enable-catalog",
      `--listen-consul-urls=${consul}`,
    ];
    victim.launch();
    await victim.serving();
    await populate(victim, consul);

    await t.test("include every GET route of the plain API that is not local", async () => {
      const { paths } = JSON.parse(await http(`${victim.clientUrl}/api/v1/openapi.json`));
      const known = [...PLAIN_READS, ...PLAIN_LOCAL].map((path) => `/${path.split("?")[0]}`);
      const isKnown = (route: string) =>
        known.some((path) => RegExp(`^${route.replace(/\{.*\}/, ".+")}$`).test(path));
      const routes = Object.keys(paths).filter((path) => "get" in paths[path]);
      assert.deepEqual(
        routes.filter((path) => !isKnown(path)),
        [],
      );
    });

    await t.test("succeed on a connected member", async () => {
      const errors: string[] = [];
      for (const read of readsOf(victim, consul).values())
        await read(AbortSignal.timeout(HANG_LIMIT_MS)).catch((error) =>
          errors.push(messageOf(error)),
        );
      assert.deepEqual(errors, []);
    });

    for (const [role, leader] of [
      ["cut-off follower", healthy],
      ["deposed leader", victim],
    ] as const) {
      await t.test(`return no result on a ${role}`, async (step) => {
        await cluster.moveLeader(leader);
        await grpc(victim, "Range", { key });
        cluster.links.isolate(victim);
        step.after(() => cluster.links.heal());
        await until(
          async () => ![0n, victim.id].includes((await healthy.status(HANG_LIMIT_MS)).leader),
        );
        await until(
          async () =>
            (await Promise.allSettled([grpc(healthy, "Put", { key })]))[0].status === "fulfilled",
        );
        assert.deepEqual(await servedReads(victim, consul), []);
      });
    }
  });
});
