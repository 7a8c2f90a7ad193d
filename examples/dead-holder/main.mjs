// Kill the holder of a lock with kill -9, and the waiter acquires it after the 5-second TTL.
//
//   terminal 1:  node examples/dead-holder/main.mjs hold
//   terminal 2:  node examples/dead-holder/main.mjs wait

import { once } from "node:events";
import { Mutex } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command], print, signal }) {
  const mutex = new Mutex(etcd, "locks/camera");
  print("waiting for the lock");
  const lock = await mutex.acquire({ ttlSeconds: 5, signal });
  print("holding the lock");
  if (command === "hold") await once(AbortSignal.any([signal, lock.signal]), "abort");
  if (lock.isHeld) await lock.release();
  else print("lost the lock");
}

run(import.meta, main);
