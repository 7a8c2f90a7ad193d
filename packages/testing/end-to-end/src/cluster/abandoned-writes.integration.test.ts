/** Tests that every HTTP API identifies its writes as such. docs/decisions/0019-bound-writes.md. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { etcdserverpb as pb } from "@kvorum/proto";
import {
  type ClusterMember,
  clusterPrograms,
  freePorts,
  HANG_LIMIT_MS,
  PeerProcess,
  repositoryRoot,
  withCluster,
} from "@kvorum/testkit";

async function startProxy(t: TestContext, member: ClusterMember, ...flags: string[]) {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const proxy = new PeerProcess(join(repositoryRoot, "bin", "etcd"), [
    "grpc-proxy",
    "start",
    `--endpoints=${member.clientUrl}`,
    `--listen-addr=${address}`,
    ...flags,
  ]);
  t.after(() => proxy.stop());
  await proxy.eventually(async () => assert.ok((await fetch(`http://${address}/health`)).ok));
  return `http://${address}`;
}

test("when the leader freezes, a gRPC write is submitted again, and no HTTP write is", async (t) => {
  // With slow heartbeats, the follower forwards the writes before it suspects the leader.
  const flags = ["--enable-v2", "--heartbeat-interval=600", "--election-timeout=3000"];
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, flags }, async (cluster) => {
    const leader = await cluster.leader();
    const follower = (await cluster.followers())[0]!;
    const [proxy, leasing] = await Promise.all([
      startProxy(t, follower),
      startProxy(t, follower, "--experimental-leasing-prefix=owners/"),
    ]);
    const { clientUrl } = follower;
    const key = Buffer.from("k");
    const json = { method: "POST", body: JSON.stringify({ key: key.toString("base64") }) };
    const requests: [string, RequestInit][] = [
      [`${clientUrl}/v3/kv/put`, json],
      [`${clientUrl}/v3/lock/unlock`, json],
      [`${clientUrl}/v2/keys/k?value=v`, { method: "PUT" }],
      [`${clientUrl}/api/v1/keys/k`, { method: "PUT", body: "v" }],
      [`${proxy}/v3/kv/put`, json],
      [`${proxy}/v3/lock/unlock`, json],
      [`${leasing}/v3/kv/put`, json],
    ];
    const sendAll = (expectsSuccess: boolean) =>
      Promise.all(
        requests.map(async ([url, request]) => {
          const response = await fetch(url, request);
          const details = `${url}: ${await response.text()}`;
          assert.equal(response.ok, expectsSuccess, details);
          if (!expectsSuccess) assert.match(details, /previous leader failure/);
        }),
      );
    const client = await follower.control();
    const put = async () =>
      (await client.invoke<pb.PutResponse>("KV/Put", { key }, { timeoutMs: HANG_LIMIT_MS })).header!
        .revision;
    await sendAll(true);
    const revision = await put();
    leader.pause();
    await Promise.all([put(), sendAll(false)]).finally(() => leader.resume());
    assert.equal((await cluster.agreement()).revision, revision + 1);
  });
});
