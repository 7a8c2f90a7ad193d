// Each worker gets a unique number. One worker is the leader until Ctrl-C, and then the next worker
// takes over.
//
//   terminal 1:  node examples/leader-with-numbers/main.mjs ann
//   terminal 2:  node examples/leader-with-numbers/main.mjs bob

import { once } from "node:events";
import { Counter, Election } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [name], print, signal }) {
  const number = await new Counter(etcd, "workers/count").add();
  print(`${name} is number ${number}`);
  const leadership = await new Election(etcd, "workers/leader").campaign(name, { signal });
  print(`${name} leads with fencing token ${leadership.token}`);
  if (!signal.aborted) await once(signal, "abort");
  await leadership.release();
}

run(import.meta, main);
