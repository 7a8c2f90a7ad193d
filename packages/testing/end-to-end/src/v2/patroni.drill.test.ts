/**
 * Runs a Patroni-managed PostgreSQL cluster on the v2 API and on the Consul API: election,
 * replication, switchover and failover. It also restores the member to a time before a failover.
 */

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import {
  freePorts,
  HANG_LIMIT_MS,
  MemberProcess,
  messageOf,
  repositoryRoot,
  serverUnderTest,
  skipWithout,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";
import { PatroniNode, postgresPrograms } from "./patroni-node.ts";

const PEOPLE = "select string_agg(name, ' ' order by name) from people";
const server = serverUnderTest();
const missing =
  skipWithout("patroni", "patronictl") ||
  (postgresPrograms() === null && "neither on PATH nor in /usr/lib/postgresql: PostgreSQL");

const timeout = 3 * HANG_LIMIT_MS;

test("Patroni runs PostgreSQL on two nodes and changes the leader", {
  skip: typeof server === "string" ? server : missing,
  timeout,
}, async () => {
  assert.ok(typeof server !== "string");
  await using member = await MemberProcess.start({ command: server, flags: ["--enable-v2"] });
  await runCluster({ etcd: { host: `127.0.0.1:${member.clientPort}` } }, changeLeaders);
});

test("Patroni does the same with the Consul API, and registers the primary as a service", {
  skip: typeof server === "string" ? server : missing || skipWithoutConsulClient(),
  timeout,
}, async () => {
  assert.ok(typeof server !== "string");
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `--listen-consul-urls=http://${host}`,
    "--enable-catalog",
    "--health-check-allow=127.0.0.1",
  ];
  await using _member = await MemberProcess.start({ command: server, flags });
  const consul = { host, register_service: true, service_check_interval: "1s" };
  await runCluster({ consul }, async (ann, ben) => {
    await changeLeaders(ann, ben);
    const primaries = async () => {
      const response = await fetch(`http://${host}/v1/health/service/people?passing&tag=primary`);
      return ((await response.json()) as { Service: { ID: string } }[]).map(
        ({ Service }) => Service.ID,
      );
    };
    await until(async () => (await primaries()).join() === "people/ann", {
      limitMs: HANG_LIMIT_MS,
      what: "ann is the only primary in the catalog",
    });
  });
});

for (const api of ["etcd3", "etcd", "consul"]) {
  test(`Patroni with ${api} keeps its newer primary through a restore to before the failover`, {
    skip:
      typeof server === "string"
        ? server
        : missing || (api === "consul" && skipWithoutConsulClient()),
    timeout,
  }, async () => {
    assert.ok(typeof server !== "string");
    using directory = TemporaryDirectory.create({ name: "patroni-archive" });
    const consul = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = [
      "--enable-v2",
      "--enable-catalog",
      `--listen-consul-urls=http://${consul}`,
      `--backup-url=${directory.path}`,
    ];
    await using member = await MemberProcess.start({ command: server, flags });
    const { name, dataDirectory, peerUrl, clientUrl, clientPort } = member;
    const backup = async (...words: string[]) => {
      const command = join(repositoryRoot, "bin/kvorum");
      const env = { ...process.env, ETCDCTL_ENDPOINTS: clientUrl, ETCDCTL_DIAL_TIMEOUT: "60s" };
      const { stdout } = await promisify(execFile)(command, ["backup", ...words, "-w=json"], {
        env,
      });
      return JSON.parse(stdout);
    };
    const host = api === "consul" ? consul : `127.0.0.1:${clientPort}`;
    await runCluster({ [api]: { host } }, async (ann, ben) => {
      ann.start();
      await leads(ann, "create table people as select 'eve' as name");
      ben.start();
      await holds(ben, "eve");
      const { index } = await backup("now");
      await ann.kill();
      await leads(ben, "insert into people values ('joe')");
      await backup("now");

      await member.stop();
      const { corrections } = await backup(
        ...["restore", `--from=${directory.path}`, `--index=${index}`, "--replace"],
        ...[`--name=${name}`, `--data-dir=${dataDirectory}`],
        ...[`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      );
      assert.match(JSON.stringify(corrections), /people\/leader/);
      await member.start();
      ann.start();
      await leads(ben, "insert into people values ('zoe')");
      await until(async () => (await ann.sql(PEOPLE)) !== null && (await ann.is("replica")), {
        limitMs: HANG_LIMIT_MS,
        what: "ann is a replica",
      });
      assert.equal(
        await ben.sql("select string_agg(distinct name, ' ') from people"),
        "eve joe zoe",
      );
      assert.ok(await ben.is("primary"));
    });
  });
}

/** Patroni needs a Python module for each store. This reads its interpreter from its script. */
function skipWithoutConsulClient(): string | false {
  const script = `exec $(sed -n '1s/^#!//p' "$(command -v patroni)") -c 'import consul'`;
  return spawnSync("sh", ["-c", script]).status !== 0 && "not on PATH: Python's consul module";
}

async function runCluster(store: object, scenario: typeof changeLeaders): Promise<void> {
  using directory = TemporaryDirectory.create({ name: "patroni" });
  chmodSync(directory.path, 0o755);
  const ports = await freePorts(4);
  const [ann, ben] = ["ann", "ben"].map((name, i) => {
    const [postgresPort, restPort] = ports.slice(i * 2) as [number, number];
    return new PatroniNode({ name, directory: directory.path, store, postgresPort, restPort });
  }) as [PatroniNode, PatroniNode];
  try {
    await scenario(ann, ben);
  } catch (error) {
    const logs = [ann, ben].map(({ name, output }) => `${name}:\n${output.slice(-6000)}`);
    throw new Error([messageOf(error), ...logs].join("\n"), { cause: error });
  } finally {
    await Promise.all([ann.kill(), ben.kill()]);
  }
}

async function changeLeaders(ann: PatroniNode, ben: PatroniNode): Promise<void> {
  ann.start();
  await leads(ann, "create table people as select 'eve' as name");
  ben.start();
  await holds(ben, "eve");
  const members = JSON.parse(await ann.patronictl("list", "-f", "json")) as {
    readonly Member: string;
    readonly Role: string;
  }[];
  assert.deepEqual(
    members.map(({ Member, Role }) => `${Member} ${Role}`),
    ["ann Leader", "ben Replica"],
  );

  await ann.switchoverTo(ben);
  await leads(ben, "insert into people values ('joe')");
  await holds(ann, "eve joe");

  // The leader key is not released, so it has to expire.
  await ben.kill();
  await leads(ann, "insert into people values ('zoe')");
  assert.equal(await ann.sql(PEOPLE), "eve joe zoe");
}

/** Waits until the node is the primary and has executed `statement`. */
async function leads(node: PatroniNode, statement: string): Promise<void> {
  await until(async () => (await node.is("primary")) && (await node.sql(statement)) !== null, {
    limitMs: HANG_LIMIT_MS,
    what: `${node.name} leads`,
  });
}

/** Waits until the node is a replica and has the given rows. */
async function holds(node: PatroniNode, people: string): Promise<void> {
  await until(async () => (await node.is("replica")) && (await node.sql(PEOPLE)) === people, {
    limitMs: HANG_LIMIT_MS,
    what: `${people} on ${node.name}`,
  });
}
