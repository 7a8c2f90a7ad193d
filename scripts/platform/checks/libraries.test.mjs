import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { Etcd, Mutex } from "kvorum";
import { startMember as embedMember } from "kvorum/server";
import { startEtcd } from "kvorum/testing";
import { freeUrls } from "./ports.mjs";
import { newDirectory, startMember } from "./support.mjs";

test("the client resolves localhost, and writes under a lock", async (t) => {
  const { url } = await startMember(t);
  const etcd = new Etcd(url.replace("127.0.0.1", "localhost"));
  t.after(() => etcd.close());
  await new Mutex(etcd, "reports").run(() => etcd.put("greeting", "hello"));
  assert.equal(await etcd.get("greeting"), "hello");
});

test("kvorum/testing expires a lease in fake time", async (t) => {
  const server = await startEtcd();
  t.after(() => server.stop());
  const client = server.client();
  await client.put("session", "ann", { lease: await client.lease(30) });
  assert.equal(await client.get("session"), "ann");
  await server.advance(60_000);
  assert.equal(await client.get("session"), null);
});

test("kvorum/testing restarts each member of a cluster", async (t) => {
  const server = await startEtcd({ members: 3 });
  t.after(() => server.stop());
  const client = server.client();
  for (const [index, member] of server.members.entries()) {
    await member.stop();
    await client.put("key", `value ${index}`);
    await member.start();
  }
  assert.equal(await client.get("key"), "value 2");
});

test("kvorum/server keeps its data, and closes its files when it stops", async () => {
  const [url, peerUrl] = await freeUrls(2);
  const flags = {
    "data-dir": newDirectory(),
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peerUrl,
  };
  for (const expected of [null, "stored"]) {
    const member = await embedMember({ flags });
    const etcd = new Etcd(member.clientUrls);
    try {
      assert.equal(await etcd.get("key"), expected);
      await etcd.put("key", "stored");
    } finally {
      etcd.close();
      await member.stop();
    }
  }
  rmSync(flags["data-dir"], { recursive: true });
});
