// One database server accepts writes. Stop it with Ctrl-C, and the other one takes over.
//
//   terminal 1:  node examples/database-leader/main.mjs db-1
//   terminal 2:  node examples/database-leader/main.mjs db-2

import { once } from "node:events";
import { Election } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [address], print, signal }) {
  const election = new Election(etcd, "databases/main");
  const following = new AbortController();
  const follow = async () => {
    const until = AbortSignal.any([signal, following.signal]);
    for await (const { value } of election.observe({ signal: until })) {
      if (value !== address) print(`${address} follows ${value}`);
    }
  };
  const followed = follow();
  const leadership = await election.campaign(address, { ttlSeconds: 5, signal });
  following.abort();
  await followed;
  print(`${address} takes writes`);
  // Stop writing as soon as leadership is lost, because another server may already be the leader.
  await once(AbortSignal.any([signal, leadership.signal]), "abort");
  print(`${address} takes no more writes`);
  await leadership.release();
}

run(import.meta, main);
