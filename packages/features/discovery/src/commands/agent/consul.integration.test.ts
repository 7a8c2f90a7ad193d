/** `kvorum agent` in place of a Consul agent, and its imports as the Consul API shows them. */

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { clusterFlags, enableAuth, runKvorum } from "@kvorum/testkit/features";
import { sendTo, startWithChecker, startWithConsul } from "../../consul/testing/consul-member.ts";
import { queryUdp } from "../../dns/testing/dns-member.ts";
import { startTarget } from "../../testing/check-target.ts";

function startAgent(t: TestContext, flags: readonly string[]) {
  const terminal = new ScriptedTerminal();
  const done = runKvorum(["agent", "--command-timeout=60s", "--dial-timeout=60s", ...flags], {
    terminal,
  });
  const stop = () => {
    terminal.interrupt();
    return done;
  };
  t.after(stop);
  const logged = async (pattern: RegExp): Promise<RegExpExecArray> => {
    await until(() => pattern.test(terminal.stderr));
    return pattern.exec(terminal.stderr)!;
  };
  return { done, stop, logged, terminal };
}

function configDirectory(t: TestContext, files: Record<string, object | string>): string {
  const directory = TemporaryDirectory.create({ name: "consul.d" });
  t.after(() => directory.remove());
  const path = join(directory.path, "consul.d");
  mkdirSync(path);
  for (const [name, content] of Object.entries(files))
    writeFileSync(
      join(path, name),
      typeof content === "string" ? content : `\uFEFF${JSON.stringify(content)}\r\n`,
    );
  return path;
}

const NODE = { node_name: "host-1", advertise_addr: "127.0.0.1", node_meta: { rack: "r1" } };

test("the agent registers Consul's service files, and serves the API and DNS", async (t) => {
  const member = await startWithChecker(t, [
    "--listen-dns-urls=dns://127.0.0.1:0",
    "--dns-domain=consul",
  ]);
  const dns = /"serving DNS","address":"([^"]+)"/.exec(member.output.join(""))![1];
  const target = await startTarget(t);
  const http = {
    http: `http://${target.address}/`,
    header: { "X-Key": ["s3cret"] },
    interval: "1s",
  };
  const directory = configDirectory(t, {
    "agent.json": {
      ...NODE,
      retry_join: ["x"],
      check: { id: "host", args: ["true"], interval: "1h" },
    },
    "web.json": {
      service: {
        name: "web",
        port: 80,
        tags: ["v1.2"],
        enable_tag_override: true,
        checks: [http, { ttl: "1h" }],
      },
    },
    README: "not a configuration file",
  });
  const agent = startAgent(t, [
    `--endpoints=${member.url}`,
    `--consul-config=${directory}`,
    `--consul-servers=${member.consulUrl}`,
    "--consul-listen=127.0.0.1:0",
    `--dns-servers=${dns}`,
    "--dns-listen=127.0.0.1:0",
  ]);
  const url = `http://${(await agent.logged(/serving Consul's API on (\S+)/))[1]}`;
  const dnsPort = Number((await agent.logged(/serving DNS on \S+:(\d+)/))[1]);
  await agent.logged(/agent.json: ignoring retry_join.*node host-1: registered/s);
  const send = (line: string, body?: object) => sendTo(url, line, { body });
  assert.equal((await send("PUT agent/check/pass/service:web:2")).status, 200);
  await until(
    async () => (await queryUdp(dnsPort, "v1.2.web.service.consul")).answers.length === 1,
  );
  const [{ Node, Service, Checks }] = (await send("GET health/service/web?passing")).json;
  assert.deepEqual(
    [Node.Node, Node.Meta, Service.ID, Service.EnableTagOverride],
    ["host-1", { rack: "r1" }, "web", true],
  );
  assert.deepEqual(
    Checks.map(({ CheckID }: { CheckID: string }) => CheckID),
    ["serfHealth", "host", "service:web:1", "service:web:2"],
  );
  assert.equal(target.requests[0]!.headers["x-key"], "s3cret");
  for (const { value } of await member.etcd.getAll({ prefix: "kvorum/" }))
    assert.doesNotMatch(value, /s3cret/);
  assert.match((await send("PUT agent/service/deregister/web")).text, /defined in a file/);
  assert.equal(
    (await sendTo(url, "GET kv/a", { headers: { host: "rebound.example" } })).status,
    421,
  );

  // As in Consul, the node's services and sessions fail with its agent.
  await send("PUT agent/service/register", { Name: "db" });
  const session = (await send("PUT session/create")).json.ID;
  assert.equal((await send(`PUT kv/lock?acquire=${session}`)).json, true);
  assert.deepEqual(Object.keys((await send("GET agent/services")).json).sort(), ["db", "web"]);
  assert.equal((await send("GET agent/members")).json.at(-1).Name, "host-1");
  assert.equal((await agent.stop()).exit, 0);
  await until(async () => (await member.etcd.count({ prefix: "services/" })) === 0);
  await until(async () => (await member.ok("GET kv/lock")).json[0].Session === undefined);
  assert.equal((await member.ok("GET health/service/db")).json[0].Checks[0].Status, "critical");
});

test("a reload applies the files and keeps the locks, and a failed one changes nothing", async (t) => {
  const member = await startWithChecker(t);
  await enableAuth(member.etcd);
  const endpoints = `--endpoints=${member.url}`;
  for (const name of ["web", "old", "new"])
    await runKvorum([
      "service",
      "grant",
      "alice",
      name,
      "--node=host-1",
      "--user=root:pw",
      endpoints,
    ]);
  const check = (id: string, interval: string) =>
    `check { id = "${id}", args = ["true"], interval = "${interval}" }`;
  const file = (interval: string, other: string) => `
    node_meta { other = "${other}" }
    ${check("host", interval)}
    ${check(`host-${other}`, interval)}
    service { name = "web" ${check("web", interval)} ${other === "old" ? check("extra", "1s") : ""} }
    service { name = "${other}" }`;
  const directory = configDirectory(t, { "agent.json": NODE, "web.hcl": file("1h", "old") });
  const edit = (text: string) => writeFileSync(join(directory, "web.hcl"), text);
  const agent = startAgent(t, [
    endpoints,
    "--user=alice:secret",
    `--consul-config=${directory}`,
    `--consul-servers=${member.consulUrl}`,
    "--consul-listen=127.0.0.1:0",
  ]);
  const url = `http://${(await agent.logged(/serving Consul's API on (\S+)/))[1]}`;
  const headers = { "x-consul-token": "root:pw" };
  const send = (line: string, body?: object) => sendTo(url, line, { body, headers });
  const names = async (path: string) =>
    Object.keys((await send(`GET agent/${path}`)).json)
      .sort()
      .join();
  await until(async () => (await send("GET health/service/web?passing")).json.length === 1);
  const session = (await send("PUT session/create", { Checks: ["serfHealth", "host", "web"] })).json
    .ID;
  assert.equal((await send(`PUT kv/lock?acquire=${session}`)).json, true);

  edit(file("2h", "new"));
  assert.equal((await sendTo(url, "PUT agent/reload")).status, 403);
  assert.equal((await member.send("PUT agent/reload", { headers })).status, 501);
  assert.equal(await names("services"), "old,web");
  agent.terminal.hangUp();
  await agent.logged(/reloaded the configuration/);
  assert.equal(agent.terminal.stderr.match(/new@host-1: registered/g)?.length, 1);
  assert.equal(await names("services"), "new,web");
  await until(async () => (await names("checks")) === "host,host-new,web");

  for (const [text, cause] of [
    ["service {", /web.hcl: .*line 1/],
    [`service { name = "old" } ${file("3h", "denied")}`, /permission denied/],
  ] as const) {
    edit(text);
    const response = await send("PUT agent/reload");
    assert.equal(response.status, 500);
    assert.match(response.text, cause);
    await until(async () => (await names("services")) === "new,web");
    assert.equal((await send("GET catalog/node/host-1")).json.Node.Meta.other, "new");
  }
  edit(file("1h", "old"));
  assert.equal((await send("PUT agent/reload")).status, 200);
  assert.equal(await names("services"), "old,web");
  assert.equal((await send("GET kv/lock")).json[0].Session, session);
  assert.equal((await agent.stop()).exit, 0);
});

test("the agent forwards to another member when one stops", async (t) => {
  const members = await Promise.all(
    (await clusterFlags(3)).map((flags) => startWithConsul(t, flags)),
  );
  const agent = startAgent(t, [
    `--endpoints=${members[2]!.url}`,
    `--consul-config=${configDirectory(t, { "agent.json": NODE })}`,
    `--consul-servers=${members.map(({ consulUrl }) => consulUrl).join()}`,
    "--consul-listen=127.0.0.1:0",
  ]);
  const url = `http://${(await agent.logged(/serving Consul's API on (\S+).*registered/s))[1]}`;
  const waiting = sendTo(url, "GET kv/a?index=1&stale");
  await members[0]!.blocked(1);
  await members[0]!.server.stop();
  await members[1]!.blocked(1);
  await until(async () => (await sendTo(url, "PUT kv/a", { body: "1" })).status === 200);
  assert.equal((await waiting).json[0].Value, btoa("1"));
  await agent.stop();
});

test("a mistake in Consul's files or in a flag stops the agent with its cause", async (t) => {
  for (const [files, flag, expected] of [
    [{ "web.hcl": "service {" }, "", /web.hcl: the file is not valid HCL: line 1/],
    [{ "web.json": "{" }, "", /web.json: the file is not valid JSON/],
    [{ "web.json": { service: { name: "web", prot: 80 } } }, "", /web.json: .*"prot"/],
    [{ "a.json": { service: { port: 80 } } }, "", /a.json: Missing service name/],
    [
      { "c.json": { check: { id: "c", service_id: "none", ttl: "1m" } } },
      "",
      /unknown service none/,
    ],
    [{}, "--consul-servers=127.0.0.1:1", /--consul-servers must be URLs/],
    [{}, "--dns-servers=127.0.0.1", /--dns-servers must be an IP address and a port/],
  ] as const) {
    const directory = configDirectory(t, { "agent.json": NODE, ...files });
    const flags = ["--endpoints=127.0.0.1:1", `--consul-config=${directory}`, flag].filter(Boolean);
    const { exit, stderr } = await startAgent(t, flags).done;
    assert.notEqual(exit, 0);
    assert.match(stderr, expected);
  }
});

test("a query gives the same result for a data center and for its import", async (t) => {
  const [remote, local] = await Promise.all([
    startWithChecker(t, ["--datacenter=dc2"]),
    startWithConsul(t),
  ]);
  const target = await startTarget(t);
  for (const Status of ["passing", "warning", "critical"]) {
    const TaggedAddresses = { wan: { Address: "10.9.0.1", Port: 1 } };
    await remote.register({
      ID: Status,
      Name: "web",
      Tags: [Status],
      TaggedAddresses,
      Weights: { Passing: 5, Warning: 2 },
      Check: { TTL: "1h", Status },
    });
  }
  await remote.register({
    ID: "a/b",
    Name: "web",
    Check: { HTTP: `http://${target.address}/?s3cret`, Interval: "1h" },
  });
  await remote.ok("PUT agent/service/maintenance/a/b?enable=true&reason=deploy");
  await remote.ok("PUT catalog/register", {
    body: {
      Node: "ext",
      Address: "10.1.0.1",
      NodeMeta: { rack: "r1" },
      Service: { Service: "web" },
      Check: { Name: "ping", Notes: "n", Status: "warning" },
    },
  });
  const agent = startAgent(t, [`--endpoints=${local.url}`, `--import=dc2=${remote.url}`]);
  await agent.logged(/5 instances are up to date/);
  const withoutIndexes = (text: string) => text.replace(/Index":\d+/g, "");
  for (const path of [
    "health/service/web?",
    "health/service/web?passing&",
    "health/service/web?node-meta=rack:r1&",

    "catalog/service/web?",
    "catalog/services?",
    "catalog/nodes?",
    "health/state/any?",
    "health/node/ext?",
  ]) {
    await until(async () => {
      const [ours, theirs] = await Promise.all([
        local.ok(`GET ${path}dc=dc2`),
        remote.ok(`GET ${path}`),
      ]);
      return withoutIndexes(ours.text) === withoutIndexes(theirs.text);
    });
  }
  for (const { value } of await local.etcd.getAll({ prefix: "kvorum/" }))
    assert.doesNotMatch(value, /s3cret/);
  assert.deepEqual((await local.ok("GET agent/services")).json, {});
  await agent.stop();
});
