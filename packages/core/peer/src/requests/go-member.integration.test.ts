/**
 * Sends every peer request to the host's Go etcd 3.4. The tests are skipped if etcd 3.4 is not
 * installed.
 */

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { isGoRelease, realTimers } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import { MemberProcess, referenceServer } from "@kvorum/testkit";
import { PeerRequestError } from "../requests-port.ts";
import { HttpPeerRequests } from "./http-peer-requests.ts";

const isGo34 = isGoRelease("etcd", "3.4");
const LIMITS = { timeoutMs: 5000 };

describe("HttpPeerRequests and etcd 3.4", { skip: isGo34 ? false : "not on PATH: etcd" }, () => {
  let etcd: MemberProcess;
  let clientUrl: string;
  let urls: readonly string[];
  let clusterId: bigint | null = null;
  let requests: HttpPeerRequests;

  before(async () => {
    etcd = await MemberProcess.start({ command: referenceServer()!, name: "go" });
    clientUrl = etcd.clientUrl;
    urls = [etcd.peerUrl];
    requests = new HttpPeerRequests({ timers: realTimers, clusterId: () => clusterId, tls: null });
  });

  after(async () => {
    requests.close();
    await etcd.dispose();
  });

  async function call(path: string, body: object): Promise<Record<string, string>> {
    const response = await fetch(`${clientUrl}/v3${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    assert.equal(response.status, 200, path);
    return (await response.json()) as Record<string, string>;
  }

  test("members() and versions()", async () => {
    const membership = await requests.members(urls, LIMITS);
    clusterId = membership.clusterId;
    const [own] = membership.members;
    assert.deepEqual([own!.name, own!.peerURLs, own!.isLearner], ["go", urls, false]);
    assert.ok(own!.ID > 0n && clusterId > 0n);
    const { server, storage } = await requests.versions(urls, LIMITS);
    assert.match(server, /^3\.4\.\d+$/);
    assert.equal(storage, null);
    await assert.rejects(
      requests.isDowngradeEnabled(urls, LIMITS),
      (error) => error instanceof PeerRequestError && error.status === 404,
    );
  });

  test("hashKv(), including the Compacted and FutureRev errors", async () => {
    for (let i = 0; i < 3; i++) await call("/kv/put", { key: "YQ==", value: "MQ==" });
    const now = await requests.hashKv(urls, 0, LIMITS);
    assert.deepEqual([now.revision, now.compactRevision], [4, -1]);
    assert.deepEqual((await requests.hashKv(urls, 4, LIMITS)).hash, now.hash);
    await call("/kv/compaction", { revision: "3" });
    assert.equal((await requests.hashKv(urls, 4, LIMITS)).compactRevision, 3);
    const code = (expected: string) => (error: unknown) =>
      error instanceof RequestError && error.code === expected;
    await assert.rejects(requests.hashKv(urls, 2, LIMITS), code("Compacted"));
    await assert.rejects(requests.hashKv(urls, 5, LIMITS), code("FutureRev"));
  });

  test("renewLease() and timeToLive()", async () => {
    const id = BigInt((await call("/lease/grant", { TTL: "300" }))["ID"]!);
    await call("/kv/put", { key: "bGs=", value: "MQ==", lease: String(id) });
    assert.equal(await requests.renewLease(urls, id, LIMITS), 300);
    const lease = await requests.timeToLive(urls, { id, keys: true }, LIMITS);
    assert.deepEqual([lease.id, lease.grantedTtl], [id, 300]);
    assert.equal(Buffer.from(lease.packedKeys).toString("latin1"), "*\x02lk");
    assert.deepEqual(
      lease.keys.map((key) => Buffer.from(key).toString()),
      ["lk"],
    );
    assert.ok(lease.ttl >= 295 && lease.ttl <= 300);
    const notFound = (error: unknown) =>
      error instanceof RequestError && error.code === "LeaseNotFound";
    await assert.rejects(requests.renewLease(urls, 1n, LIMITS), notFound);
    await assert.rejects(requests.timeToLive(urls, { id: 1n, keys: false }, LIMITS), notFound);
  });

  test("promote() rejects a voter and an unknown member", async () => {
    const [own] = (await requests.members(urls, LIMITS)).members;
    const code = (expected: string) => (error: unknown) =>
      error instanceof RequestError && error.code === expected;
    await assert.rejects(requests.promote(urls, own!.ID, LIMITS), code("MemberNotLearner"));
    await assert.rejects(requests.promote(urls, 7n, LIMITS), code("MemberNotFound"));
  });
});
