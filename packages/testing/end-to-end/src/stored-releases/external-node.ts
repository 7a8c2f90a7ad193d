/** The catalog's records of a node whose name contains a slash, which need definition version 3. */

import assert from "node:assert/strict";
import type { MemberProcess } from "@kvorum/testkit";
import { startWithConsul } from "./stored-release.ts";

/** Adds the node to the data of a stopped member. */
export async function addExternalNode(member: MemberProcess): Promise<void> {
  const body = JSON.stringify({
    Node: "rack/n1",
    Address: "127.0.0.1",
    Service: { ID: "db-1", Service: "db", Port: 5432 },
    Check: { Name: "power", Status: "critical" },
  });
  const url = `${await startWithConsul(member)}/v1/catalog/register`;
  const response = await fetch(url, { method: "PUT", body });
  assert.ok(response.ok, await response.text());
  await member.stop();
}

/** Starts a stopped member, and returns the Consul API's description of the node's service. */
export async function readExternalNode(member: MemberProcess): Promise<string> {
  const response = await fetch(`${await startWithConsul(member)}/v1/health/service/db`);
  const [{ Node, Service, Checks }] = JSON.parse(await response.text());
  return [Node.Node, Service.ID, Service.Port, Checks[0].Name, Checks[0].Status].join(" ");
}

/** Starts a stopped member, changes the node's address, and returns the address of its service. */
export async function moveExternalNode(member: MemberProcess, address: string): Promise<string> {
  const url = await startWithConsul(member);
  const body = JSON.stringify({ Node: "rack/n1", Address: address });
  const moved = await fetch(`${url}/v1/catalog/register`, { method: "PUT", body });
  assert.ok(moved.ok, await moved.text());
  const [{ Address, ServiceAddress }] = JSON.parse(
    await (await fetch(`${url}/v1/catalog/service/db`)).text(),
  );
  return ServiceAddress || Address;
}
