import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { nodeKey, retainedNodeKey } from "@kvorum/catalog";
import { Etcd } from "@kvorum/library";
import {
  freePorts,
  PeerProcess,
  repositoryRoot,
  ServerChild,
  skipWithout,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";
import { enableAuth, runKvorum } from "@kvorum/testkit/features";
import { sendTo, startWithChecker } from "../../consul/testing/consul-member.ts";
import { queryUdp } from "../../dns/testing/dns-member.ts";

const HOUR_MS = 3_600_000;

/** A member with auth, and a host whose agent has only the role that `service grant` creates. */
async function startHost(t: TestContext) {
  const [dnsPort, agentPort, servicePort] = await freePorts(3);
  const member = await startWithChecker(t, [
    `--listen-dns-urls=dns://127.0.0.1:${dnsPort}`,
    "--dns-domain=consul",
  ]);
  await enableAuth(member.etcd);
  const endpoints = `--endpoints=${member.url}`;
  for (const service of ["web", "old"]) {
    await runKvorum([
      "service",
      "grant",
      "alice",
      service,
      "--node=h1",
      "--user=root:pw",
      endpoints,
    ]);
  }
  const root = new Etcd({ endpoints: [member.url], user: "root", password: "pw" });
  const directory = TemporaryDirectory.create({ name: "failed-host" });
  const agent = new ServerChild(join(directory.path, "log"));
  t.after(async () => {
    root.close();
    await agent.kill();
    directory.remove();
  });
  const send = (line: string, token = "root:pw", url = member.consulUrl) =>
    sendTo(url, line, { headers: { "x-consul-token": token } });
  const copies = async () =>
    (await root.getAll({ prefix: "kvorum/" })).filter(({ key }) => key.endsWith("/retained"))
      .length;
  const start = async (...names: string[]) => {
    const file = join(directory.path, "host.json");
    const services = names.map((name) => ({ name, port: servicePort }));
    const node = { node_name: "h1", advertise_addr: "127.0.0.1", node_meta: { rack: "r1" } };
    writeFileSync(file, JSON.stringify({ ...node, services }));
    agent.start([
      ...[
        process.execPath,
        join(repositoryRoot, "bin/kvorum"),
        "agent",
        endpoints,
        "--user=alice:secret",
      ],
      ...[
        `--consul-config=${file}`,
        `--consul-servers=${member.consulUrl}`,
        `--consul-listen=127.0.0.1:${agentPort}`,
      ],
    ]);
    await until(
      async () => agent.output.includes("registered with") && (await copies()) === names.length + 1,
    );
  };
  /** Revokes the lease instead of waiting for its expiry. */
  const crash = async () => {
    await agent.kill();
    const id = (await root.entry(nodeKey("h1")))!.lease!.toString(16);
    const etcdctl = [
      join(repositoryRoot, "bin/etcdctl"),
      endpoints,
      "--user=root:pw",
      "--dial-timeout=1m",
    ];
    await promisify(execFile)(process.execPath, [...etcdctl, "lease", "revoke", id]);
    await until(async () => JSON.parse((await root.get(retainedNodeKey("h1")))!).failedAtMs > 0);
  };
  const agentUrl = `http://127.0.0.1:${agentPort}`;
  return {
    member,
    root,
    agent,
    agentUrl,
    directory,
    dnsPort: dnsPort!,
    send,
    copies,
    start,
    crash,
  };
}

test("a crashed host is critical until it returns, and SIGTERM deregisters it", async (t) => {
  const { agent, copies, crash, dnsPort, root, send, start } = await startHost(t);
  await start("web", "old");
  await crash();
  const [{ Node, Checks }] = (await send("GET health/service/web")).json;
  assert.deepEqual(
    [Node.Meta, Checks[0].CheckID, Checks[0].Status],
    [{ rack: "r1" }, "serfHealth", "critical"],
  );
  assert.equal((await send("GET agent/members")).json.at(-1).Status, 4);
  assert.deepEqual((await send("GET health/service/web?passing")).json, []);
  for (const name of ["web.service.consul", "h1.node.consul"]) {
    assert.deepEqual((await queryUdp(dnsPort, name)).answers, []);
  }
  // Earlier releases read only the listings and definitions.
  assert.equal(await root.count({ prefix: "services/" }), 0);
  assert.equal(await root.count({ prefix: "kvorum/catalog/services/" }), 2);

  await start("web");
  assert.deepEqual((await send("GET catalog/services")).json, { web: [] });
  assert.equal((await send("GET health/service/web?passing")).json.length, 1);
  assert.equal((await agent.stop(60_000)).code, 0);
  assert.deepEqual([await copies(), (await send("GET catalog/nodes")).json], [0, []]);
});

test("a failed host is removed after 72 hours", async (t) => {
  const { copies, crash, root, send, start } = await startHost(t);
  await start("web");
  await crash();
  const age = (hours: number) =>
    root.put(
      retainedNodeKey("h1"),
      JSON.stringify({ address: "", failedAtMs: Date.now() - hours * HOUR_MS }),
    );
  await age(71);
  assert.equal((await send("GET health/service/web")).json.length, 1);
  await age(73);
  await until(async () => (await copies()) === 0);
});

test("consul leave and force-leave need write permission on the node", {
  skip: skipWithout("consul"),
}, async (t) => {
  const { agent, agentUrl, copies, crash, member, root, start } = await startHost(t);
  await root.auth.addUser("bob", "pw");
  const consul = (url: string, token: string, command: string, ...args: string[]) =>
    promisify(execFile)("consul", [command, `-http-addr=${url}`, `-token=${token}`, ...args]);
  const forceLeave = (token: string) =>
    consul(member.consulUrl, token, "force-leave", "-prune", "h1");
  await start("web");
  await forceLeave("alice:secret");
  await assert.rejects(consul(agentUrl, "bob:pw", "leave"), /403/);
  assert.equal(await copies(), 2);
  await consul(agentUrl, "alice:secret", "leave");
  assert.deepEqual([(await agent.exited).code, await copies()], [0, 0]);

  await start();
  await crash();
  assert.match((await consul(member.consulUrl, "root:pw", "members")).stdout, /^h1 .* failed /m);
  await start("web");
  await crash();
  await assert.rejects(forceLeave("bob:pw"), /403/);
  await forceLeave("alice:secret");
  assert.equal(await copies(), 0);
  await assert.rejects(forceLeave("alice:secret"), /No node found/);
});

test("Prometheus keeps the target of a crashed host, and reports it as down", {
  skip: skipWithout("prometheus"),
}, async (t) => {
  const { crash, directory, member, start } = await startHost(t);
  await start("web");
  const job = {
    job_name: "hosts",
    scrape_interval: "1s",
    consul_sd_configs: [
      { server: new URL(member.consulUrl).host, token: "root:pw", refresh_interval: "1s" },
    ],
    relabel_configs: [{ action: "labelmap", regex: "__meta_consul_(health|metadata_rack)" }],
  };
  writeFileSync(join(directory.path, "prometheus.yml"), JSON.stringify({ scrape_configs: [job] }));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const prometheus = new PeerProcess("prometheus", [
    `--config.file=${directory.path}/prometheus.yml`,
    `--storage.tsdb.path=${directory.path}/data`,
    `--web.listen-address=${address}`,
  ]);
  const matches = (query: string) =>
    prometheus.eventually(async () => {
      const response = await fetch(
        `http://${address}/api/v1/query?${new URLSearchParams({ query })}`,
      );
      assert.equal(JSON.parse(await response.text()).data.result.length, 1);
    });
  try {
    await matches('up{health="passing"}');
    await crash();
    await matches('up{health="critical", metadata_rack="r1"} == 0');
  } finally {
    await prometheus.stop();
  }
});
