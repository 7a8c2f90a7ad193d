/** Populates a member with every kind of data that clients can store. */

import assert from "node:assert/strict";
import { authpb, etcdserverpb } from "@kvorum/proto";
import { auth, type Client, kv, lease } from "@kvorum/transport";

const text = (value: string): Uint8Array => new TextEncoder().encode(value);
/** Long enough that the leases have not expired when a later release opens the data. */
const TTL_SECONDS = 9_000_000_000;

export async function putSampleData(client: Client): Promise<void> {
  for (let i = 0; i < 300; i++) {
    await client.unary(kv.put, { key: text(`app/${i % 120}`), value: text(`value ${i}`) });
  }
  await client.unary(kv.put, { key: Uint8Array.of(0, 255, 128), value: Uint8Array.of(0, 10, 255) });
  await client.unary(kv.put, { key: text("empty"), value: new Uint8Array(0) });
  await client.unary(kv.put, { key: text("large"), value: new Uint8Array(100_000).fill(120) });
  await client.unary(kv.deleteRange, { key: text("app/1"), rangeEnd: text("app/2") });
  for (const key of ["leased/a", "leased/b"]) {
    const { ID } = await client.unary(lease.grant, { TTL: TTL_SECONDS });
    await client.unary(kv.put, { key: text(key), value: text("v"), lease: ID });
  }
  await client.unary(kv.txn, {
    compare: [{ key: text("txn"), target: etcdserverpb.CompareTarget.VERSION, version: 0n }],
    success: [
      { requestPut: { key: text("txn"), value: text("1") } },
      { requestPut: { key: text("txn/2"), value: text("2") } },
    ],
  });
  // Write more revisions than fit in one page of the index checkpoint.
  const often = { key: text("often"), value: text("v") };
  for (let i = 0; i < 3000; i++) await client.unary(kv.put, often);
  await client.unary(kv.compact, { revision: 150 });
  for (let i = 0; i < 20; i++) {
    await client.unary(kv.put, { key: text(`after/${i}`), value: text("v") });
  }
}

export async function putV2Data(clientUrl: string): Promise<void> {
  for (const [key, body] of [
    ["old/text", "value=%C3%A9"],
    ["old/binary", "value=%FF%00"],
    ["empty", "dir=true"],
    ["lasting", "value=v&ttl=2000000000"],
  ] as const) {
    const headers = { "Content-Type": "application/x-www-form-urlencoded" };
    const response = await fetch(`${clientUrl}/v2/keys/${key}`, { method: "PUT", headers, body });
    assert.ok(response.ok, await response.text());
  }
}

export const ROOT = { kind: "password", name: "root", password: "pw" } as const;

/** Creates users and a role with a prefix permission, then enables auth. */
export async function enableAuth(client: Client): Promise<void> {
  await client.unary(auth.userAdd, { name: "root", password: ROOT.password });
  await client.unary(auth.userGrantRole, { user: "root", role: "root" });
  await client.unary(auth.roleAdd, { name: "app" });
  const perm = {
    permType: authpb.PermissionType.READWRITE,
    key: text("app/"),
    rangeEnd: text("app0"),
  };
  await client.unary(auth.roleGrantPermission, { name: "app", perm });
  await client.unary(auth.userAdd, { name: "alice", password: "secret" });
  await client.unary(auth.userGrantRole, { user: "alice", role: "app" });
  await client.unary(auth.enable, {});
}
