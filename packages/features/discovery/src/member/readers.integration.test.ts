/** Tests the catalog with third-party programs that read it. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import {
  Cluster,
  clusterPrograms,
  freePorts,
  repositoryRoot,
  ServerChild,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { callApi, eventually, untilCheckers } from "../testing/catalog-calls.ts";

/** Starts a member with two passing instances of `web`, at 127.0.0.1 and 127.0.0.2. */
async function startCatalog(t: TestContext, flags: readonly string[] = []) {
  const directory = TemporaryDirectory.create({ name: "catalog" });
  const cluster = await Cluster.start({
    programs: clusterPrograms(["kvorum"]),
    flags: ["--enable-catalog", ...flags],
  });
  const peer = new ServerChild(join(directory.path, "log"));
  t.after(async () => {
    if (peer.pid !== null) await peer.kill();
    await cluster.dispose();
    directory[Symbol.dispose]();
  });
  const { clientUrl: url, place } = cluster.members[0]!;
  await untilCheckers(url, 1);
  const checks = [{ type: "ttl", ttlSeconds: 3600, initialState: "passing" }];
  const port = place.clientPort;
  for (const [id, host] of [
    ["a", "127.0.0.1"],
    ["b", "127.0.0.2"],
  ]) {
    const instance = { address: `${host}:${port}`, tags: ["v2"], metadata: { zone: id }, checks };
    await callApi(url, `PUT /services/web/${id}`, instance);
  }
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory.path, name), text);
    return join(directory.path, name);
  };
  const failSecond = () => callApi(url, "POST /services/web/b/beat?state=critical");
  return { url, port, peer, path: directory.path, file, failSecond };
}

describe("readers of the catalog", { concurrency: true }, () => {
  test("CoreDNS's etcd plugin serves the listings", { skip: skipWithout("coredns") }, async (t) => {
    const flags = ["--catalog-prefix=/skydns/internal/kvorum/service/"];
    const { url, port, peer, file, failSecond } = await startCatalog(t, flags);
    const [dnsPort] = await freePorts(1);
    const corefile = `kvorum.internal:${dnsPort} {\n bind 127.0.0.1\n etcd {\n  endpoint ${url}\n }\n}\n`;
    peer.start(["coredns", "-conf", file("Corefile", corefile)]);
    await eventually("CoreDNS starting", () => {
      assert.equal(peer.exit, null, peer.output);
      return peer.output.includes("CoreDNS-");
    });
    const resolver = new Resolver({ timeout: 30_000 });
    resolver.setServers([`127.0.0.1:${dnsPort}`]);
    const name = "web.service.kvorum.internal";
    const resolves = (expected: string) =>
      eventually(
        expected,
        async () => (await resolver.resolve4(name).catch(() => [])).sort().join() === expected,
      );
    await resolves("127.0.0.1,127.0.0.2");
    assert.deepEqual(
      (await resolver.resolveSrv(name)).map((record) => record.port),
      [port, port],
    );
    await failSecond();
    await resolves("127.0.0.1");
  });

  test("Prometheus finds and scrapes its targets", {
    skip: skipWithout("prometheus"),
  }, async (t) => {
    const { url, port, peer, path, file } = await startCatalog(t);
    await callApi(url, "DELETE /services/web/b");
    const [webPort] = await freePorts(1);
    const job = {
      job_name: "services",
      scrape_interval: "1s",
      http_sd_configs: [{ url: `${url}/api/v1/prometheus/targets?tag=v2`, refresh_interval: "1s" }],
      relabel_configs: [{ action: "labelmap", regex: "__meta_kvorum_(.+)" }],
    };
    peer.start([
      "prometheus",
      `--config.file=${file("config.yml", JSON.stringify({ scrape_configs: [job] }))}`,
      `--storage.tsdb.path=${path}/data`,
      `--web.listen-address=127.0.0.1:${webPort}`,
    ]);
    await eventually("Prometheus starting", () => {
      assert.equal(peer.exit, null, peer.output);
      return peer.output.includes("ready to receive web requests");
    });
    const targets = async () =>
      (await callApi(`http://127.0.0.1:${webPort}`, "GET /targets")).data.activeTargets;
    await eventually("a successful scrape", async () => (await targets())[0]?.health === "up");
    assert.deepEqual((await targets())[0].labels, {
      job: "services",
      instance: `127.0.0.1:${port}`,
      service: "web",
      id: "a",
      dc: "dc1",
      health: "passing",
      drained: "false",
      tags: ",v2,",
      metadata_zone: "a",
    });
  });

  test("etcd's Go gRPC resolver follows the listings", {
    skip:
      process.env["KVORUM_GO_TESTS"] === "1"
        ? skipWithout("go")
        : "compiles gRPC; set KVORUM_GO_TESTS=1",
  }, async (t) => {
    const { url, port, peer, path, failSecond } = await startCatalog(t);
    const cwd = join(repositoryRoot, "packages/features/discovery/testdata/grpc-resolver");
    await promisify(execFile)(
      "go",
      ["build", "-buildvcs=false", "-o", join(path, "resolver"), "."],
      { cwd },
    );
    peer.start([join(path, "resolver"), url, "etcd:///services/web"]);
    const resolves = (line: string) => eventually(line, () => peer.output.endsWith(`[${line}]\n`));
    await resolves(`127.0.0.1:${port} 127.0.0.2:${port}`);
    await failSecond();
    await resolves(`127.0.0.1:${port}`);
  });
});
