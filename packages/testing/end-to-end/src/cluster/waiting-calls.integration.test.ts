/** Compares with Go etcd the status of waiting calls whose member stops. Clients retry only Unavailable. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { GrpcStatus, etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";
import {
  type Cluster,
  type ClusterMember,
  goServer,
  kvorumServer,
  type ServerCommand,
  skipWithout,
  until,
  withCluster,
} from "@kvorum/testkit";

const LOCK = "/v3lockpb.Lock/Lock";
const [HOLDER, WAITER, CANDIDATE] = [1n, 2n, 3n];

const callsOn = (name: Uint8Array) => [
  { path: LOCK, request: v3lockpb.encodeLockRequest({ name, lease: WAITER }) },
  {
    path: "/v3electionpb.Election/Campaign",
    request: v3electionpb.encodeCampaignRequest({ name, lease: CANDIDATE }),
  },
  { path: "/v3electionpb.Election/Observe", request: v3electionpb.encodeLeaderRequest({ name }) },
  {
    path: "/etcdserverpb.Watch/Watch",
    request: pb.encodeWatchRequest({ createRequest: { key: name } }),
    staysOpen: true,
  },
  {
    path: "/etcdserverpb.Lease/LeaseKeepAlive",
    request: pb.encodeLeaseKeepAliveRequest({ ID: WAITER }),
    staysOpen: true,
  },
];

const EVENTS: Record<string, (member: ClusterMember, cluster: Cluster) => Promise<unknown>> = {
  removal: (member, cluster) => cluster.removeMember(member),
  stop: (member) => member.stop(),
};

/** Returns the status of each call after each event. */
function statusesOf(program: ServerCommand): Promise<Record<string, number>> {
  const options = {
    programs: [program, program, program],
    flags: ["--strict-reconfig-check=false"],
  };
  return withCluster(options, async (cluster) => {
    const followers = await cluster.followers();
    const leader = await (await cluster.leader()).control();
    for (const ID of [HOLDER, WAITER, CANDIDATE])
      await leader.invoke("Lease/LeaseGrant", { ID, TTL: 600 });
    const statuses: Record<string, number> = {};
    for (const [event, cause] of Object.entries(EVENTS)) {
      const member = followers.pop()!;
      const name = utf8ToBytes(event);
      assert.equal(
        (await leader.call(LOCK, v3lockpb.encodeLockRequest({ name, lease: HOLDER }))).status,
        GrpcStatus.OK,
      );
      using client = await member.connect();
      const responded = new Set<string>();
      const calls = callsOn(name);
      for (const { path, request, staysOpen } of calls) {
        const stream = client.stream(path, {
          onMessage: () => responded.add(path),
          onEnd(status) {
            statuses[`${event} ${path}`] = status;
          },
        });
        stream.send(request);
        if (!staysOpen) stream.halfClose();
      }
      // Each call except the keep-alive waits on a watch.
      const metrics = async () => (await fetch(`${member.clientUrl}/metrics`)).text();
      await until(
        async () => responded.size === 3 && (await metrics()).includes("mvcc_watcher_total 4\n"),
      );
      await cause(member, cluster);
      await until(() => calls.every(({ path }) => `${event} ${path}` in statuses));
    }
    return statuses;
  });
}

test("waiting calls fail with Go etcd's status when their member stops or is removed", {
  skip: skipWithout("etcd-3.7"),
}, async () => {
  const [ours, theirs] = await Promise.all([
    statusesOf(kvorumServer()!),
    statusesOf(goServer("3.7")!),
  ]);
  assert.deepEqual(ours, theirs);
  assert.deepEqual(new Set(Object.values(ours)), new Set([GrpcStatus.Unavailable]));
});
