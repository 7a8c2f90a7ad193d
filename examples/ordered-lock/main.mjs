// Processes acquire a lock in the order of their requests. Ctrl-C passes it to the next one.
//
//   terminal 1:  node examples/ordered-lock/main.mjs ann
//   terminal 2:  node examples/ordered-lock/main.mjs bob

import { once } from "node:events";
import { Mutex } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [name], print, signal }) {
  print(`${name} waits`);
  await new Mutex(etcd, "locks/printer").run(
    async (lock) => {
      print(`${name} holds the lock with fencing token ${lock.token}`);
      if (!signal.aborted) await once(signal, "abort");
    },
    { signal },
  );
}

run(import.meta, main);
