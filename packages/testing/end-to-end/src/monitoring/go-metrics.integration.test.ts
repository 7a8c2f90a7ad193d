/** Takes Kvorum and Go etcd through the same events, and compares which series move. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import {
  type Cluster,
  type ClusterMember,
  clusterPrograms,
  etcdMethod,
  type ProgramKind,
  type RawClient,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";
import { startTestMember } from "@kvorum/testkit/features";
import { metricsPage, nameOf, scrape } from "./scrape.ts";

const FLAGS = [
  "--metrics=extensive",
  "--snapshot-count=10",
  "--snapshot-catchup-entries=5",
  "--watch-progress-notify-interval=200ms",
  "--warning-apply-duration=1ns",
  "--bcrypt-cost=4",
];

/** Series that Go may move only because of the host's load, or at the instant of a scrape. */
const INCIDENTAL =
  /heartbeat_send_failures|_inflight|in_progress|pending|open_read|slow_watcher|received_failures|snapshot_\w+_failures/;
/** The Go runtime, Go's copy of the membership in its v2 store, and its requests to itself. */
const GO_ONLY = /^go_|^etcd_debugging_store_(reads|writes)_total|request_duration.*type="Cluster/;
/** Labels that differ between clusters, or with the timing of retries. */
const VARYING_LABELS = /\b(To|From|Local|Remote|server_\w+|Reason|grpc_code|success)="[^"]*",?/g;

const key = Buffer.from("key");

/** Opens a stream, and resolves after `count` responses or at the end of the stream. */
function stream(
  client: RawClient,
  method: string,
  request: Uint8Array,
  count: number,
): Promise<void> {
  return new Promise((resolve) => {
    let received = 0;
    const onMessage = (): void => {
      if (++received === count) resolve();
    };
    const call = client.stream(etcdMethod(method).path, { onMessage, onEnd: () => resolve() });
    call.send(request);
    if (count === Infinity) call.halfClose();
  });
}

async function useApi(member: ClusterMember): Promise<void> {
  const client = await member.control();
  const createRequest = { key, progressNotify: true };
  await stream(client, "Watch/Watch", etcdserverpb.encodeWatchRequest({ createRequest }), 2);
  await stream(client, "Watch/Watch", Buffer.of(0xff), Infinity);
  await client.invoke("Lease/LeaseGrant", { ID: 1n, TTL: 600 });
  await client.invoke("Lease/LeaseGrant", { ID: 2n, TTL: 1 });
  await stream(
    client,
    "Lease/LeaseKeepAlive",
    etcdserverpb.encodeLeaseKeepAliveRequest({ ID: 1n }),
    1,
  );
  for (let i = 0; i < 150; i++) await client.invoke("KV/Put", { key });
  const alarm = { memberID: member.id, alarm: etcdserverpb.AlarmType.NOSPACE };
  for (const [method, request] of [
    ["KV/Range", { key }],
    ["KV/DeleteRange", { key }],
    ["KV/Txn", { success: [{ requestRange: { key } }] }],
    ["KV/Txn", { success: [{ requestRange: { key } }, { requestPut: { key } }] }],
    ["KV/Compact", { revision: 100, physical: true }],
    ["Lease/LeaseRevoke", { ID: 1n }],
    ["Maintenance/Hash", {}],
    ["Maintenance/HashKV", {}],
    ["Maintenance/Defragment", {}],
    ["Auth/RoleAdd", { name: "role" }],
    ["Auth/UserAdd", { name: "user", password: "secret" }],
    ["Maintenance/Alarm", { ...alarm, action: etcdserverpb.AlarmAction.ACTIVATE }],
  ] as const) {
    await client.invoke(method, request);
  }
  await stream(client, "Maintenance/Snapshot", Buffer.alloc(0), Infinity);
  await assert.rejects(client.invoke("Cluster/MemberPromote", { ID: 1n }));
}

async function causeEvents(cluster: Cluster, record: () => Promise<void>): Promise<void> {
  const leader = await cluster.leader();
  const probe = async (path: string) => (await fetch(`${leader.clientUrl}/${path}`)).text();
  const moved = (pattern: RegExp, { clientUrl } = leader) =>
    until(async () => pattern.test(await metricsPage(clientUrl)), {
      what: `${pattern}`,
      intervalMs: 200,
    });
  for (const path of ["health", "livez", "readyz"]) await probe(path);
  await useApi(leader);
  await probe("health");
  await moved(/^etcd_debugging_server_lease_expired_total 1/m);
  const learner = await cluster.addMember(leader.command, { isLearner: true });
  await learner.listening();
  if (learner.command.isKvorum) await moved(/^etcd_server_is_learner 1/m, learner);
  await record();
  await cluster.promoteMember(learner);
  await moved(/^etcd_network_peer_round_trip_time_seconds_count/m);
  await record();
  await cluster.moveLeader(leader);
  const client = await leader.control();
  await learner.kill();
  // The first read loses its leader, and the second has none.
  const write = assert.rejects(client.invoke("KV/Put", { key }));
  const read = assert.rejects(client.invoke("KV/Range", { key }));
  await moved(/^etcd_server_has_leader 0/m);
  await Promise.all([write, read, assert.rejects(client.invoke("KV/Range", { key }))]);
  await moved(/^etcd_server_slow_read_indexes_total [1-9]/m);
  await record();
}

async function movedSeries(kind: ProgramKind) {
  return await withCluster({ programs: clusterPrograms([kind]), flags: FLAGS }, async (cluster) => {
    const moved = new Set<string>();
    await causeEvents(cluster, async () => {
      for (const { clientUrl } of cluster.up) {
        for (const [series, value] of await scrape(clientUrl)) {
          if (value === 0 || /_(bucket|sum)$/.test(nameOf(series))) continue;
          moved.add(series.replace(VARYING_LABELS, ""));
        }
      }
    });
    return { moved, page: await metricsPage(cluster.up[0]!.clientUrl) };
  });
}

test("every series that moves in Go etcd moves in Kvorum, or its help text says why not", {
  skip: skipWithoutPrograms(["go-3.7"]),
}, async () => {
  const [go, kvorum] = await Promise.all([movedSeries("go-3.7"), movedSeries("kvorum")]);
  assert.ok(go.moved.has("etcd_debugging_mvcc_db_compaction_last"));
  const isExplained = (series: string) =>
    kvorum.page.includes(`# HELP ${nameOf(series).replace(/_count$/, "")} No counterpart`);
  const missing = [...go.moved].filter(
    (series) =>
      !kvorum.moved.has(series) &&
      !INCIDENTAL.test(series) &&
      !GO_ONLY.test(series) &&
      !isExplained(series),
  );
  assert.deepEqual(missing, []);
});

test("the v2 store's metrics count its operations", async (t) => {
  const { url } = await startTestMember(t);
  const send = async (path: string, method = "GET") =>
    (await fetch(`${url}/v2/${path}`, { method })).json();
  const { node } = (await send("keys/key?value=1&ttl=1", "PUT")) as {
    node: { modifiedIndex: number };
  };
  await send(`keys/key?wait=true&waitIndex=${node.modifiedIndex + 1}`);
  await send("keys/?recursive=true");
  const waiting = await fetch(`${url}/v2/keys/other?wait=true`);
  const samples = await scrape(url);
  await waiting.body!.cancel();
  const names = [
    "expires_total",
    "watch_requests_total",
    "watchers",
    'writes_total{action="set"}',
    'reads_total{action="getRecursive"}',
  ];
  assert.deepEqual(
    names.map((name) => samples.get(`etcd_debugging_store_${name}`)),
    [1, 2, 1, 1, 1],
  );
});
