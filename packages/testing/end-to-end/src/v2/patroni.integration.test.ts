/**
 * Runs a Patroni-managed PostgreSQL cluster on the v2 API: election, replication, switchover and
 * failover.
 */

import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { test } from "node:test";
import {
  freePorts,
  HANG_LIMIT_MS,
  MemberProcess,
  messageOf,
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

test("Patroni runs PostgreSQL on two nodes and changes the leader", {
  skip: typeof server === "string" ? server : missing,
  timeout: 3 * HANG_LIMIT_MS,
}, async () => {
  assert.ok(typeof server !== "string");
  await using member = await MemberProcess.start({ command: server, flags: ["--enable-v2"] });
  using directory = TemporaryDirectory.create({ name: "patroni" });
  chmodSync(directory.path, 0o755);
  const ports = await freePorts(4);
  const [ann, ben] = ["ann", "ben"].map((name, i) => {
    const [postgresPort, restPort] = ports.slice(i * 2) as [number, number];
    const etcd = `127.0.0.1:${member.clientPort}`;
    return new PatroniNode({ name, directory: directory.path, etcd, postgresPort, restPort });
  }) as [PatroniNode, PatroniNode];
  try {
    await changeLeaders(ann, ben);
  } catch (error) {
    const logs = [ann, ben].map(({ name, output }) => `${name}:\n${output.slice(-6000)}`);
    throw new Error([messageOf(error), ...logs].join("\n"), { cause: error });
  } finally {
    await Promise.all([ann.kill(), ben.kill()]);
  }
});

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
