// Each host reports its state under a lease, and a monitor notices failures within seconds.
//
//   terminal 1:  node examples/cluster-monitor/main.mjs agent web-1
//   terminal 2:  node examples/cluster-monitor/main.mjs watch

import { loadavg } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { LiveMap } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, host], print, signal }) {
  const hosts = etcd.namespace("hosts/").json();
  if (command === "watch") {
    const live = await LiveMap.open(hosts, {}, { signal });
    for (const { key } of live) print(`${key} is up`);
    for await (const { key, entry, previous } of live.changes({ signal })) {
      if (entry === null) print(`${key} is down`);
      else if (previous === null) print(`${key} is up`);
    }
    return;
  }
  const lease = await etcd.lease(5);
  while (!signal.aborted) {
    await hosts.put(host, { load: loadavg()[0] }, { lease });
    await pause(1000, null, { signal }).catch(() => {});
  }
  await lease.release();
}

run(import.meta, main);
