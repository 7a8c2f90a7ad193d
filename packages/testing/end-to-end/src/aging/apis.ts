/** The client APIs on a follower and through an agent, with the optional features enabled. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { freePorts, until } from "@kvorum/testkit";
import type { Fixture } from "./fixture.ts";
import { call, compact, hold, lookUp, sourceAddress, succeeds } from "./requests.ts";
import type { Scenario } from "./rounds.ts";

const LIMITS = {
  mode: "enforce",
  prefixes: [{ prefix: "k/", "max-keys": 100_000 }],
  callers: [{ user: "*", "writes-per-second": 50_000, "max-watches": 10_000 }],
};
const FORM = { headers: { "content-type": "application/x-www-form-urlencoded" } };
const WEBSOCKET = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": btoa("sixteen bytes ok"),
};
const MONITORING_PATHS = [
  "metrics",
  "health",
  "readyz",
  "api/v1/cluster",
  "api/v1/stats",
  "api/v1/stats/history",
];

/** Starts a trace collector, and a target for health checks that fails below /failing. */
async function startTargets(fixture: Fixture) {
  const seen = { exportsCount: 0, probes: new Map<string, number>() };
  const collector = createHttp2Server((incoming, response) => {
    incoming.resume().on("end", () => {
      seen.exportsCount++;
      response.addTrailers({ "grpc-status": "0" });
      response.writeHead(200, { "content-type": "application/grpc" }).end(Buffer.alloc(5));
    });
  });
  const target = createServer(({ url = "" }, response) => {
    seen.probes.set(url, (seen.probes.get(url) ?? 0) + 1);
    response.writeHead(url.startsWith("/failing") ? 500 : 200).end();
  });
  return {
    seen,
    collector: `127.0.0.1:${await fixture.listen(collector)}`,
    target: `127.0.0.1:${await fixture.listen(target)}`,
  };
}

export const apis: Scenario = async (fixture) => {
  const { seen, collector, target } = await startTargets(fixture);
  const probed = (path: string, count: number) =>
    until(() => (seen.probes.get(path) ?? 0) >= count, { what: `probes of ${path}` });
  const [consul = "", dns = "", agentConsul = "", agentDns = ""] = (await freePorts(4)).map(
    (port) => `127.0.0.1:${port}`,
  );
  writeFileSync(fixture.path("limits.yml"), JSON.stringify(LIMITS));
  const shared = [
    "--enable-catalog",
    `--health-check-allow=${target}`,
    `--limits-file=${fixture.path("limits.yml")}`,
  ];
  const cluster = await fixture.cluster([
    [
      ...shared,
      `--listen-consul-urls=http://${consul}`,
      `--listen-dns-urls=dns://${dns}`,
      "--dns-skydns-zone=sky.test",
      `--audit-log-path=${fixture.path("audit.log")}`,
      "--audit-applied",
      "--metrics=extensive",
      "--enable-distributed-tracing",
      `--distributed-tracing-address=${collector}`,
      "--distributed-tracing-sampling-rate=1000000",
    ],
    shared,
  ]);
  await cluster.moveLeader(cluster.members[1]!);
  const url = cluster.members[0]!.clientUrl;
  const [etcd, api, v3] = [fixture.client(url), `${url}/api/v1`, `${url}/v3`];
  const lease = await etcd.lease(600);

  const configureAgent = (n: number) => {
    const checks = [{ type: "http", url: `http://${target}/agent${n}`, interval: "1s" }];
    const config = {
      node: "host",
      address: "127.0.0.1",
      services: [{ name: `a${n}`, port: 80, checks }],
    };
    writeFileSync(fixture.path("agent.json"), JSON.stringify(config));
  };
  configureAgent(0);
  const agent = fixture.start("kvorum", [
    "agent",
    `--endpoints=${url}`,
    "--dial-timeout=60s",
    "--command-timeout=60s",
    `--config=${fixture.path("agent.json")}`,
    `--consul-servers=http://${consul}`,
    `--consul-listen=${agentConsul}`,
    `--dns-servers=${dns}`,
    `--dns-listen=${agentDns}`,
  ]);
  await until(() => succeeds(call("GET", `http://${agentConsul}/v1/agent/self`)));

  const block = async (resource: string) =>
    hold("GET", `${resource}?index=${(await call("GET", resource)).headers["x-consul-index"]}`);
  const services =
    (v1: string, nameServer: string) => async (n: number, collect: () => Promise<void>) => {
      const put = (path: string, body = {}) => call("PUT", `${v1}/agent/${path}`, body);
      const Checks = [
        { CheckID: `ttl${n}`, TTL: "10s" },
        { HTTP: `http://${target}/${n}`, Interval: "1s" },
      ];
      await put("service/register", {
        Name: `s${n}`,
        Tags: [`t${n}`],
        Address: "127.0.0.1",
        Port: 80,
        Checks,
      });
      await put(`check/pass/ttl${n}`);
      await probed(`/${n}`, 1);
      const disconnect = await block(`${v1}/health/service/s${n}`);
      await lookUp(nameServer, `t${n}.s${n}.service.kvorum.internal`, n);
      await collect();
      disconnect();
      await put(`service/deregister/s${n}`);
    };
  return {
    concurrent: {
      async keys(n, collect) {
        await etcd.put(`k/${n}`, "v", { lease });
        await Promise.all([etcd.get(`k/${n}`), collect()]);
        await etcd.delete(`k/${n}`);
      },
      async expiringLeases(n, collect) {
        await call("PUT", `${api}/keys/expiring/${n}?ttl=1`, "v");
        await collect();
      },
      async locks(n, collect) {
        await using holder = await etcd.lease(600);
        await using waiter = await etcd.lease(600);
        const [name, path] = [
          btoa(`lock${n}`),
          `${v3}/${n % 2 ? "lock/lock" : "election/campaign"}`,
        ];
        await call("POST", path, { name, lease: `${holder.id}` });
        await call("POST", `${v3}/lease/keepalive`, { ID: `${holder.id}` });
        const held = [
          await hold("POST", path, { name, lease: `${waiter.id}` }),
          await hold("POST", `${v3}/election/observe`, { name }),
          await hold("POST", `${api}/locks/lock${n}?ttl=600&wait=300s`),
        ];
        await collect();
        for (const disconnect of held) disconnect();
      },
      async v2(n, collect) {
        const key = `${url}/v2/keys/d${n}`;
        await call("PUT", `${key}/a`, "value=v&ttl=100000", FORM);
        await call("PUT", `${key}-expires`, "value=v&ttl=1", FORM);
        const disconnect = await hold("GET", `${key}/never?wait=true&recursive=true`);
        await collect();
        disconnect();
        await call("DELETE", `${key}?recursive=true`);
      },
      async plain(n, collect) {
        const { revision } = (await call("PUT", `${api}/keys/p/${n}`, "v")).json();
        const held = [
          await hold("GET", `${api}/watch?prefix=p/${n}&snapshot=true`),
          await hold("GET", `${api}/changes?prefix=q/${n}&after=${revision}&wait=600s`),
        ];
        await call("GET", `${api}/history/p/${n}`);
        await call("GET", `${url}/missing${n}`, "", { accepts: 404 });
        await collect();
        for (const disconnect of held) disconnect();
        await etcd.delete(`p/${n}`);
      },
      async websockets(n, collect) {
        const [, socket] = await once(
          request(`${v3}/watch`, { headers: WEBSOCKET, agent: false }).end(),
          "upgrade",
        );
        const message = Buffer.from(JSON.stringify({ create_request: { key: btoa(`s/${n}`) } }));
        // One text frame, with a mask of zeros.
        socket.write(Buffer.from([0x81, 0x80 + message.length, 0, 0, 0, 0, ...message]));
        assert.match(`${await once(socket, "data")}`, /created/);
        await collect();
        socket.destroy();
      },
      async sessions(n, collect) {
        const v1 = `http://${consul}/v1`;
        const { ID } = (
          await call("PUT", `${v1}/session/create`, {
            TTL: "600s",
            Behavior: "delete",
            LockDelay: "1s",
          })
        ).json();
        await call("PUT", `${v1}/kv/c/${n}?acquire=${ID}`, "v");
        await call("PUT", `${v1}/session/renew/${ID}`);
        const disconnect = await block(`${v1}/kv/c/${n}`);
        await collect();
        disconnect();
        await call("PUT", `${v1}/session/destroy/${ID}`);
      },
      services: services(`http://${consul}/v1`, dns),
      agentServices: services(`http://${agentConsul}/v1`, agentDns),
      async failingChecks(n, collect) {
        const checks = [{ type: "http", url: `http://${target}/failing${n}`, intervalMs: 1000 }];
        await call(
          "PUT",
          `${api}/services/down/i${n}`,
          { address: target, checks },
          { headers: { "content-type": "application/json" } },
        );
        await probed(`/failing${n}`, 4);
        await collect();
        await call("DELETE", `${api}/services/down/i${n}`);
      },
      async skydns(n, collect) {
        const key = `/skydns/test/sky/h${n}`;
        await etcd.put(key, JSON.stringify({ host: sourceAddress(n) }));
        await until(async () => (await lookUp(dns, `h${n}.sky.test`, n)).length > 0);
        await collect();
        await etcd.delete(key);
      },
      monitoring: (_n, collect) =>
        Promise.all([...MONITORING_PATHS.map((path) => call("GET", `${url}/${path}`)), collect()]),
    },
    serial: {
      async agentReloads(n, collect) {
        configureAgent(n);
        agent.signal("SIGHUP");
        await Promise.all([probed(`/agent${n}`, 1), collect()]);
      },
    },
    async settle() {
      await until(async () => (await etcd.count({ prefix: "expiring/" })) === 0, {
        intervalMs: 500,
      });
      await compact(etcd);
      await until(() => seen.exportsCount > 0);
    },
  };
};
