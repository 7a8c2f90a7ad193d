// Two processes that do not know each other's address detect whether the other one is running.
//
//   terminal 1:  node examples/heartbeats/main.mjs ann
//   terminal 2:  node examples/heartbeats/main.mjs bob

import { LiveMap } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [name], print, signal }) {
  const parties = etcd.namespace("alive/");
  const lease = await etcd.lease(5);
  await parties.put(name, "", { lease });
  const others = await LiveMap.open(parties, {}, { signal });
  for (const { key } of others) if (key !== name) print(`${key} is here`);
  for await (const { key, entry } of others.changes({ signal })) {
    if (key !== name) print(`${key} ${entry === null ? "is gone" : "is here"}`);
  }
  await lease.release();
}

run(import.meta, main);
