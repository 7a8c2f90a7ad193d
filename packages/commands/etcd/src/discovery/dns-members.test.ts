import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import type { DiscoveryPorts, ServerConfig } from "@kvorum/server";
import { freePorts, skipWithout } from "@kvorum/testkit";
import { type ResolveSrv, resolveSrv as resolveSrvWith } from "@kvorum/transport";
import { membersByDns, peerUrlsByDns } from "./dns-members.ts";

interface Logged {
  readonly level: string;
  readonly message: string;
  readonly error: unknown;
}

function ports(resolveSrv: ResolveSrv, addresses: { readonly [host: string]: string } = {}) {
  const lines: Logged[] = [];
  const write =
    (level: string) =>
    (message: string, fields?: { readonly error?: unknown }): void => {
      lines.push({ level, message, error: fields?.error });
    };
  const log = { info: write("info"), warn: write("warn"), fatal: write("fatal") };
  return {
    lines,
    ports: {
      log: log as unknown as DiscoveryPorts["log"],
      resolveSrv,
      resolveHost: async (host: string) => addresses[host] ?? host,
    },
  };
}

function config(peerUrl: string, srvName = ""): Parameters<typeof membersByDns>[0] {
  const [, scheme, hostname, port] = /^(https?):\/\/(.*):(\d+)$/.exec(peerUrl)!;
  const url = { scheme, hostname, port, host: `${hostname}:${port}`, path: "", text: peerUrl };
  return {
    name: "own",
    initialClusterToken: "t",
    initialAdvertisePeerUrls: [url] as unknown as ServerConfig["initialAdvertisePeerUrls"],
    discovery: { srvDomain: "example.test", srvName } as ServerConfig["discovery"],
  };
}

test("members from the TLS SRV service are listed before those from the plaintext one", async () => {
  const requested: string[] = [];
  const { ports: all } = ports(async (name) => {
    requested.push(name);
    const isSecure = name.startsWith("_etcd-server-ssl-");
    return isSecure ? [{ host: "a.test", port: 1 }] : [{ host: "b.test", port: 2 }];
  });
  const found = await membersByDns(config("http://b.test:2", "blue"), all);
  assert.deepEqual(requested, [
    "_etcd-server-ssl-blue._tcp.example.test",
    "_etcd-server-blue._tcp.example.test",
  ]);
  assert.equal(found?.initialCluster, "0=https://a.test:1,own=http://b.test:2");
  assert.equal(found?.initialClusterToken, "t");
});

test("the local member is matched by IP address if its URL uses a different host name", async () => {
  const resolve: ResolveSrv = async (name) => {
    if (name.includes("-ssl")) throw new Error("lookup x: no such host");
    return [
      { host: "a.test", port: 2380 },
      { host: "b.test", port: 2380 },
    ];
  };
  const { ports: all, lines } = ports(resolve, { "b.test": "10.0.0.2" });
  const found = await membersByDns(config("http://10.0.0.2:2380"), all);
  assert.equal(found?.initialCluster, "0=http://a.test:2380,own=http://b.test:2380");
  assert.equal(lines[0]!.level, "warn");
  const stranger = ports(resolve);
  assert.equal(await membersByDns(config("http://10.0.0.9:2380"), stranger.ports), null);
  assert.equal(
    stranger.lines.at(-1)!.error,
    'error setting up initial cluster: cannot find local etcd member "own" in SRV records',
  );
});

test("a domain without SRV records fails with etcd's error message", async () => {
  const { ports: all, lines } = ports(async (name) => {
    throw new Error(`lookup ${name} on 10.0.0.53:53: no such host`);
  });
  assert.equal(await membersByDns(config("http://a.test:1"), all), null);
  const reason =
    "error querying DNS SRV records for _etcd-server-ssl " +
    "lookup _etcd-server-ssl._tcp.example.test on 10.0.0.53:53: no such host\n" +
    "error querying DNS SRV records for _etcd-server " +
    "lookup _etcd-server._tcp.example.test on 10.0.0.53:53: no such host";
  assert.deepEqual(lines, [
    { level: "warn", message: "failed to resolve during SRV discovery", error: reason },
    {
      level: "fatal",
      message: "discovery failed",
      error: `error setting up initial cluster: ${reason}`,
    },
  ]);
});

test("records from a real name server are sorted by priority", {
  skip: skipWithout("dnsmasq"),
}, async () => {
  const [port] = await freePorts(1);
  const record = "--srv-host=_etcd-server._tcp.example.test";
  const server = spawn("dnsmasq", [
    "--no-daemon",
    "--no-resolv",
    "--no-hosts",
    "--conf-file=/dev/null",
    "--pid-file=",
    "--bind-interfaces",
    "--listen-address=127.0.0.1",
    `--port=${port}`,
    `${record},late.test,2380,20`,
    `${record},first.test,2380,10`,
  ]);
  try {
    const resolveSrv: ResolveSrv = (name) =>
      resolveSrvWith(name, { resolvConf: "", servers: [`127.0.0.1:${port}`] });
    const first = async (): Promise<Awaited<ReturnType<ResolveSrv>>> => {
      for (;;) {
        try {
          return await resolveSrv("_etcd-server._tcp.example.test");
        } catch (error) {
          // dnsmasq is not listening yet. The test timeout bounds this loop.
          if (!/connection refused/.test(String(error))) throw error;
        }
      }
    };
    assert.deepEqual(await first(), [
      { host: "first.test", port: 2380 },
      { host: "late.test", port: 2380 },
    ]);
    const found = await membersByDns(config("http://late.test:2380"), ports(resolveSrv).ports);
    assert.equal(found?.initialCluster, "0=http://first.test:2380,own=http://late.test:2380");
    await assert.rejects(resolveSrv("_none._tcp.example.test"), (error: Error) =>
      error.message.startsWith(`lookup _none._tcp.example.test on 127.0.0.1:${port}: `),
    );
  } finally {
    server.kill("SIGKILL");
  }
});

test("a non-member uses every record and does not need a record for itself", async () => {
  const { discovery } = config("http://elsewhere.test:1", "blue");
  const urls = await peerUrlsByDns(discovery, async (name) => {
    if (name.startsWith("_etcd-server-ssl-")) throw new Error("no such records");
    return [
      { host: "a.test", port: 1 },
      { host: "::1", port: 2 },
    ];
  });
  assert.deepEqual(urls, ["http://a.test:1", "http://[::1]:2"]);
  await assert.rejects(
    peerUrlsByDns(discovery, async () => []),
    /^Error: discovery: no members found in the SRV records of example\.test$/,
  );
});
