/** The catalog's records of a host whose agent has crashed. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type MemberProcess, repositoryRoot, ServerChild, until } from "@kvorum/testkit";
import { kv, lease } from "@kvorum/transport";
import { clientOf, startWithConsul } from "./stored-release.ts";

const NODE_KEY = "kvorum/catalog/nodes/h1";
/** Members remove a host 72 hours after it has failed, so the fixture's time is in the future. */
const FAILED_AT_MS = Date.UTC(2200, 0);

/** Adds the host to the data of a stopped member. */
export async function addFailedHost(member: MemberProcess): Promise<void> {
  await startWithConsul(member);
  using client = clientOf(member);
  const get = async (key: string) =>
    (await client.unary(kv.range, { key: Buffer.from(key) })).kvs[0];
  const file = join(member.dataDirectory, "../host.json");
  const host = { node_name: "h1", advertise_addr: "127.0.0.1", node_meta: { rack: "r1" } };
  writeFileSync(file, JSON.stringify({ ...host, services: [{ name: "web", port: 8080 }] }));
  const agent = new ServerChild(`${file}.log`);
  agent.start([
    join(repositoryRoot, "bin/kvorum"),
    "agent",
    `--endpoints=${member.clientUrl}`,
    `--consul-config=${file}`,
  ]);
  const services = {
    key: Buffer.from("kvorum/catalog/services/"),
    rangeEnd: Buffer.from("kvorum/catalog/services0"),
  };
  await until(async () => {
    if (agent.exit !== null) throw new Error(agent.output);
    return (await client.unary(kv.range, services)).kvs.some(({ key }) =>
      Buffer.from(key).includes("/retained"),
    );
  });
  await agent.kill();
  await client.unary(lease.revoke, { ID: (await get(NODE_KEY))!.lease });
  const { key, value } = (await get(`${NODE_KEY}/retained`))!;
  const record = { ...JSON.parse(`${Buffer.from(value)}`), failedAtMs: FAILED_AT_MS };
  await client.unary(kv.put, { key, value: Buffer.from(JSON.stringify(record)) });
  await member.stop();
}

/** Starts a stopped member, and returns the Consul API's description of the host's service. */
export async function readFailedHost(member: MemberProcess): Promise<string> {
  const response = await fetch(`${await startWithConsul(member)}/v1/health/service/web`);
  const [{ Node, Service, Checks }] = JSON.parse(await response.text());
  return [Node.Node, Node.Meta.rack, Service.Port, Checks[0].Status].join(" ");
}
