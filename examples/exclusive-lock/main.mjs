// Only one process does the work, until Ctrl-C. The other one exits instead of waiting.
//
//   terminal 1:  node examples/exclusive-lock/main.mjs
//   terminal 2:  node examples/exclusive-lock/main.mjs

import { once } from "node:events";
import { Mutex } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, print, signal }) {
  const lock = await new Mutex(etcd, "locks/import").tryAcquire();
  if (lock === null) {
    print("another process holds the lock");
    return;
  }
  print("working; Ctrl-C finishes");
  if (!signal.aborted) await once(signal, "abort");
  // The condition fails if the lock was lost, so this cannot overwrite the next holder's work.
  await etcd.transaction({ if: [lock.condition], do: [{ put: "imported", value: "yes" }] });
  await lock.release();
}

run(import.meta, main);
