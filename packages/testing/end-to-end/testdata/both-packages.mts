// Passes a client of the test server to a recipe of kvorum-client.

import { startEtcd } from "kvorum/testing";
import { Etcd, Mutex } from "kvorum-client";

void startEtcd().then(async (server) => {
  const etcd: unknown = server.client();
  if (!(etcd instanceof Etcd)) throw new Error("the packages export different classes");
  await new Mutex(etcd, "lock").run(() => etcd.put("key", "value"));
  console.log(etcd instanceof Etcd, await etcd.get("key"));
  await server.stop();
});
