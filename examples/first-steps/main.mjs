// Put, get with a timeout, get by prefix, delete, a lease, and a lock built from a transaction.
//
//   terminal 1:  node examples/first-steps/main.mjs put
//   terminal 1:  node examples/first-steps/main.mjs get
//   terminal 1:  node examples/first-steps/main.mjs prefix
//   terminal 1:  node examples/first-steps/main.mjs delete
//   terminal 1:  node examples/first-steps/main.mjs lease
//   terminal 1:  node examples/first-steps/main.mjs lock
//   terminal 2:  node examples/first-steps/main.mjs lock

import { once } from "node:events";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command], print, signal }) {
  switch (command) {
    case "put":
      await etcd.put("/cron/jobs/job1", "hello");
      print("Revision:", (await etcd.put("/cron/jobs/job1", "bye")).revision);
      break;
    case "get":
      print(await etcd.get("/cron/jobs/job1", { timeoutMs: 2_000, signal }));
      break;
    case "prefix":
      for (const { key, value } of await etcd.getAll({ prefix: "/cron/jobs/" })) print(key, value);
      break;
    case "delete":
      print((await etcd.delete("/cron/jobs/job1")) ? "deleted" : "no such key");
      break;
    case "lease": {
      const lease = await etcd.lease(10);
      await etcd.put("/cron/lock/job1", "", { lease });
      print("keys with the lease:", await etcd.count({ prefix: "/cron/lock/job1" }));
      await lease.release();
      print("keys after its release:", await etcd.count({ prefix: "/cron/lock/job1" }));
      break;
    }
    case "lock": {
      const lease = await etcd.lease(5);
      const outcome = await etcd.transaction({
        if: [{ key: "/cron/lock/job9", exists: false }],
        do: [{ put: "/cron/lock/job9", value: `process ${process.pid}`, lease }],
        else: [{ get: "/cron/lock/job9" }],
      });
      if (outcome.succeeded) {
        print("working; Ctrl-C finishes");
        if (!signal.aborted) await once(signal, "abort");
      } else {
        print("the lock is held by", outcome.results[0]?.value);
      }
      await lease.release();
      break;
    }
  }
}

run(import.meta, main);
