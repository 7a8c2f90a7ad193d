import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { WatchRefusedError } from "../watch.ts";
import { Election } from "./election.ts";

for (const hasLeader of [true, false]) {
  test(`observe() throws if its watch is rejected (leader: ${hasLeader})`, async () => {
    const etcd = new SmallEtcd();
    const election = new Election(etcd.connect().store, "e");
    if (hasLeader) await election.campaign("a");
    await settled();
    etcd.watchRejection = "etcdserver: permission denied";
    const leaders = election.observe({ includeNoLeader: true });
    await leaders.next();
    await assert.rejects(leaders.next(), WatchRefusedError);
  });
}

test("observe() reports a closed client as ClientClosed", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect();
  const closed = assert.rejects(new Election(store, "e").observe().next(), {
    code: "ClientClosed",
  });
  await settled();
  client.close();
  await closed;
});
