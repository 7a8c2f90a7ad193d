/** Tests that long waits end or move if their member is cut off or frozen, directly and through proxies. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  Cluster,
  clusterPrograms,
  freePorts,
  HANG_LIMIT_MS,
  OpensslCa,
  pause,
  repositoryRoot,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";
import { Client, grpcConnector, kv, WatchConnection } from "@kvorum/transport";

const KEY = Buffer.from("a");
const rotation = (first: number) => [0, 1, 2].map((step) => (first + step) % 3);
const local = (port: number) => `http://127.0.0.1:${port}`;

function request(url: string, init: RequestInit = {}): Promise<Response> {
  return fetch(url, { ...init, signal: AbortSignal.timeout(HANG_LIMIT_MS) });
}

/** Starts a command that listens on the address that `argsOf` receives, and returns its URL. */
async function serve(
  t: TestContext,
  command: string,
  argsOf: (address: string) => string[],
): Promise<string> {
  const [port] = await freePorts(1);
  const child = spawn(join(repositoryRoot, "bin", command), argsOf(`127.0.0.1:${port}`), {
    stdio: "ignore",
  });
  const closed = once(child, "close");
  t.after(() => child.kill("SIGKILL") && closed);
  const isListening = () =>
    new Promise<boolean>((resolve) => {
      const socket = connect(port!, "127.0.0.1", () => socket.destroy());
      socket.on("error", () => {}).on("close", (hadError) => resolve(!hadError));
    });
  await until(isListening, { limitMs: HANG_LIMIT_MS, what: child.spawnargs.join(" ") });
  return local(port!);
}

/** Resolves when a plain API watch is established, with the text of the whole stream. */
async function startEventStream(url: string): Promise<{ text: Promise<string> }> {
  const { body } = await request(url);
  let received = "";
  const text = (async () => {
    for await (const chunk of body!) received += Buffer.from(chunk).toString();
    return received;
  })();
  await until(() => received.includes("event: ready"), { limitMs: HANG_LIMIT_MS, what: url });
  return { text };
}

async function register(consulUrl: string, Address: string): Promise<void> {
  const body = JSON.stringify({
    Node: "n2",
    Address,
    Service: { Service: "web", Address, Port: 80 },
  });
  const response = await request(`${consulUrl}/v1/catalog/register`, { method: "PUT", body });
  assert.equal(response.status, 200);
}

function untilResolved(port: number, name: string, address: string): Promise<void> {
  const resolver = new Resolver({ timeout: 3000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  return until(async () => String(await resolver.resolve4(name).catch(String)) === address, {
    limitMs: HANG_LIMIT_MS,
    what: `${name} at ${address}`,
  });
}

for (const fault of ["cut off", "frozen"] as const) {
  test(`waits leave a member that is ${fault}`, { timeout: 4 * HANG_LIMIT_MS }, async (t) => {
    const directory = TemporaryDirectory.create({ name: "proxy" });
    t.after(() => directory.remove());
    const ca = new OpensslCa(directory.path);
    const { cert, key } = ca.issue({
      name: "a",
      commonName: "a",
      alternativeNames: "IP:127.0.0.1",
    });
    const tls = { ca: readFileSync(ca.cert), cert: readFileSync(cert), key: readFileSync(key) };
    const cluster = await Cluster.start({
      programs: clusterPrograms(["kvorum", "kvorum", "kvorum"]),
      peerLink: {},
    });
    t.after(() => cluster.dispose());
    const consulUrls = (await freePorts(4)).map(local);
    const dnsPorts = await freePorts(4);
    const tlsUrls = (await freePorts(3)).map((port) => `https://127.0.0.1:${port}`);
    const discoveryFlags = (i: number) => [
      `--listen-consul-urls=${consulUrls[i]}`,
      `--listen-dns-urls=udp://127.0.0.1:${dnsPorts[i]}`,
      "--dns-domain=consul",
    ];
    const otherSite = await Cluster.start({
      programs: clusterPrograms(["kvorum"]),
      flags: discoveryFlags(3),
    });
    t.after(() => otherSite.dispose());
    const otherUrl = otherSite.members[0]!.clientUrl;
    for (const [i, member] of cluster.members.entries()) {
      await member.kill();
      member.flags = [
        "--enable-v2",
        "--enable-plain-api",
        ...discoveryFlags(i),
        `--listen-client-urls=${member.clientUrl},${tlsUrls[i]}`,
        `--cert-file=${cert}`,
        `--key-file=${key}`,
        `--trusted-ca-file=${ca.cert}`,
      ];
      member.launch();
    }
    await cluster.allServing();
    const urls = cluster.members.map(({ clientUrl }) => clientUrl);
    const httpProxy = await serve(t, "etcd", (address) => [
      "--proxy=on",
      `--data-dir=${directory.path}`,
      `--listen-client-urls=http://${address}`,
      `--initial-cluster=${cluster.members[0]!.bootstrap.initialCluster}`,
    ]);
    // The HTTP proxy selects its member at random.
    const { name } = (await (await request(`${httpProxy}/v2/stats/self`)).json()) as {
      name: string;
    };
    const index = cluster.members.findIndex((member) => member.name === name);
    const [victim, healthy] = [cluster.members[index]!, cluster.members[(index + 1) % 3]!];
    const [victimConsul, healthyConsul] = [consulUrls[index]!, consulUrls[(index + 1) % 3]!];
    await cluster.moveLeader(healthy);
    const agentConfig = join(directory.path, "agent.json");
    writeFileSync(agentConfig, JSON.stringify({ node: "n1", address: "127.0.0.1" }));
    const victimFirst = rotation(index);
    const [dnsAgent, tlsGateway, gateway, grpcProxy, agent] = await Promise.all([
      serve(t, "kvorum", (address) => [
        "agent",
        `--endpoints=${otherUrl}`,
        // Several imports make it likely that one of them watches the victim.
        ...victimFirst.map(
          (first) => `--import=main${first}=${rotation(first).map((i) => urls[i])}`,
        ),
        `--dns-servers=${victimFirst.map((i) => `127.0.0.1:${dnsPorts[i]}`)}`,
        `--dns-listen=${address}`,
      ]),
      serve(t, "etcd", (address) => [
        "gateway",
        "start",
        `--endpoints=${tlsUrls}`,
        `--listen-addr=${address}`,
        `--trusted-ca-file=${ca.cert}`,
        `--cert=${cert}`,
        `--key=${key}`,
      ]),
      serve(t, "etcd", (address) => [
        "gateway",
        "start",
        `--endpoints=${urls}`,
        `--listen-addr=${address}`,
      ]),
      serve(t, "etcd", (address) => [
        "grpc-proxy",
        "start",
        `--endpoints=${urls}`,
        `--listen-addr=${address}`,
      ]),
      serve(t, "kvorum", (address) => [
        "agent",
        `--endpoints=${victimFirst.map((i) => urls[i])}`,
        ...victimFirst.map((i) => `--import=other${i}=${otherUrl}`),
        `--config=${agentConfig}`,
        `--consul-servers=${victimConsul},${healthyConsul}`,
        `--consul-listen=${address}`,
      ]),
    ]);

    const clients = [urls, [grpcProxy], [httpProxy], [gateway], [gateway], [gateway]].map(
      (endpoints) =>
        new Client({ endpoints, connect: grpcConnector({ tls: null }), probesLiveness: true }),
    );
    const endpoints = [tlsGateway.replace("http", "https")];
    for (let i = 0; i < 3; i++)
      clients.push(new Client({ endpoints, connect: grpcConnector({ tls }) }));
    /** Waits until a new address reaches the agent's DNS, and the imports in both directions. */
    const publish = async (address: string): Promise<void> => {
      await Promise.all([register(healthyConsul, address), register(consulUrls[3]!, address)]);
      await Promise.all([
        untilResolved(Number(new URL(dnsAgent).port), "web.service.consul", address),
        ...victimFirst.map((i) =>
          untilResolved(dnsPorts[3]!, `web.service.main${i}.consul`, address),
        ),
        ...victimFirst.map((i) =>
          untilResolved(dnsPorts[victimFirst[1]!]!, `web.service.other${i}.consul`, address),
        ),
      ]);
    };
    await publish("127.0.1.1");
    const watches = [];
    for (const client of clients) {
      t.after(() => client.close());
      await client.unary(kv.range, { key: KEY });
      // Consecutive streams go to different members. The gRPC proxy opens one for each token.
      for (const token of ["", "b", "c"]) {
        const connection = new WatchConnection(client, {
          token,
          requireLeader: false,
          yieldsCreation: true,
        });
        const responses = connection.watch({ key: KEY })[Symbol.asyncIterator]();
        await responses.next();
        watches.push(responses);
      }
    }
    await request(`${healthyConsul}/v1/kv/a`, { method: "PUT", body: "old" });
    const seen = (await request(`${victimConsul}/v1/kv/a`)).headers.get("x-consul-index");
    const query = `/v1/kv/a?raw&index=${seen}`;
    const forwarded = [request(agent + query), request(`${agent}${query}&stale`)];
    const plain = `${victim.clientUrl}/api/v1`;
    assert.equal((await request(`${plain}/locks/l?ttl=600s`, { method: "POST" })).status, 201);
    const direct =
      fault === "frozen"
        ? null
        : Promise.all([
            request(victimConsul + query),
            request(`${plain}/locks/l?wait=300s`, { method: "POST" }),
            await startEventStream(`${plain}/watch?prefix=a`),
            await request(`${victim.clientUrl}/v2/keys/a?wait=true&waitIndex=1`),
          ]);
    await pause(500);

    if (fault === "frozen") victim.pause();
    else cluster.links.isolate(victim);
    await request(`${healthyConsul}/v1/kv/a`, { method: "PUT", body: "new" });
    await (await healthy.control()).invoke("KV/Put", { key: KEY });
    await publish("127.0.1.2");
    for (const responses of watches) while ((await responses.next()).value.events.length === 0);
    assert.equal(await (await forwarded[0]!).text(), "new");
    assert.equal((await forwarded[1]!).status, 200);
    for (const client of clients) {
      for (let i = 0; i < 3; i++) await client.unary(kv.put, { key: KEY }, { requireLeader: true });
    }
    assert.equal((await request(`${httpProxy}/v2/keys/b?value=1`, { method: "PUT" })).status, 201);
    if (direct === null) return;
    const [blocking, lock, events, v2] = await direct;
    assert.equal(await blocking.text(), "No cluster leader");
    assert.equal(lock.status, 504);
    assert.match(await events.text, /event: problem\n.*NoLeader/);
    await assert.rejects(v2.text(), /terminated/);
    assert.equal((await request(`${victim.clientUrl}/v2/keys/a?wait=true`)).status, 500);
    const metrics = await (await request(`${victim.clientUrl}/metrics`)).text();
    assert.match(metrics, /^kvorum_isolated 1$/m);
    assert.match(metrics, /^kvorum_redirected_calls_total\{kind="Watch"\} [1-9]/m);
  });
}
