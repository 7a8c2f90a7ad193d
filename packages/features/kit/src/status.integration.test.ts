import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { freePorts } from "@kvorum/base/testing";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { ExtensionHost } from "@kvorum/server/extension";
import { startTestMember } from "@kvorum/testkit/features";

/** Starts one member for each section. The member's extension `probe` publishes that section. */
async function startCluster(t: TestContext, sections: readonly (() => object)[]) {
  const peerUrls = (await freePorts(sections.length)).map((port) => `http://127.0.0.1:${port}`);
  const cluster = peerUrls.map((url, at) => `m${at}=${url}`).join(",");
  return await Promise.all(
    sections.map(async (section, at) => {
      let host!: ExtensionHost;
      const start = (given: ExtensionHost): void => {
        host = given;
        host.publishStatus(section);
      };
      const peerUrl = peerUrls[at]!;
      const member = await startTestMember(t, {
        extensions: [
          { name: "probe", flags: {}, isEnabled: () => true, load: async () => ({ start }) },
        ],
        flags: [
          `--name=m${at}`,
          `--listen-peer-urls=${peerUrl}`,
          `--initial-advertise-peer-urls=${peerUrl}`,
          `--initial-cluster=${cluster}`,
        ],
      });
      return { ...member, host, peerUrl };
    }),
  );
}

test("extensions read each other's sections, and a faulty section is omitted", async (t) => {
  const [first, , third] = await startCluster(t, [
    () => ({ role: "writer" }),
    () => ({ role: "standby" }),
    () => ({ text: "x".repeat(10_000) }),
  ]);
  const summary = async () =>
    (await first!.host.clusterStatus())
      .map((report) => (report.state === "reported" ? report.status.sections : report.state))
      .map((value) => JSON.stringify(value))
      .sort();
  const healthy = ['{"probe":{"role":"standby"}}', '{"probe":{"role":"writer"}}'];
  assert.deepEqual(await summary(), [...healthy, "{}"]);
  assert.match(third!.output.join(""), /the status section exceeds 8192 bytes/);
  await third!.server.stop();
  assert.deepEqual(await summary(), ['"unreachable"', ...healthy]);
});

test("the status is served only on the peer port, to callers that name the cluster", async (t) => {
  const [{ host, peerUrl, url } = assert.fail()] = await startCluster(t, [() => ({})]);
  const headers = { "X-Etcd-Cluster-ID": host.replica.clusterId.toString(16) };
  const statusOf = async (base: string, init: RequestInit) =>
    (await fetch(`${base}/kvorum/status`, init)).status;
  assert.equal(await statusOf(peerUrl, { headers }), 200);
  assert.equal(await statusOf(peerUrl, {}), 412);
  assert.equal(await statusOf(peerUrl, { headers: { "X-Etcd-Cluster-ID": "1" } }), 412);
  assert.equal(await statusOf(peerUrl, { headers, method: "POST" }), 405);
  assert.equal(await statusOf(url, { headers }), 404);
});

test("a 404 means unsupported, and a malformed status means unreachable", async (t) => {
  const [{ host } = assert.fail()] = await startCluster(t, [() => ({})]);
  let statusCode = 404;
  const peer = createServer((request, response) => {
    response.writeHead(request.url === "/kvorum/status" ? statusCode : 404).end('{"id":1}');
  }).listen(0, "127.0.0.1");
  t.after(() => peer.close().closeAllConnections());
  await once(peer, "listening");
  const peerURLs = [`http://127.0.0.1:${(peer.address() as AddressInfo).port}`];
  await host
    .openCall("/etcdserverpb.Cluster/MemberAdd", { identity: "system" })
    .unary(pb.encodeMemberAddRequest({ peerURLs, isLearner: true }));
  const remoteState = async () =>
    (await host.clusterStatus()).find(({ isLocal }) => !isLocal)?.state;
  assert.equal(await remoteState(), "unsupported");
  statusCode = 200;
  assert.equal(await remoteState(), "unreachable");
});
