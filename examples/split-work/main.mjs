// Log collectors divide applications among themselves as hosts join and leave.
//
//   terminal 1:  node examples/split-work/main.mjs host-1
//   terminal 2:  node examples/split-work/main.mjs host-2

import { createHash } from "node:crypto";
import { ServiceRegistry } from "kvorum";
import { run } from "../run.mjs";

const applications = ["billing", "mail", "search", "shop", "users", "video"];

export async function main({ etcd, args: [host], print, signal }) {
  const registry = new ServiceRegistry(etcd, "collectors/");
  const registration = await registry.register("logs", { address: host });
  const collectors = await registry.follow("logs", { signal });
  const share = () => {
    const hosts = [...collectors].map(({ value }) => value.address);
    const mine = applications.filter((application) => owner(application, hosts) === host);
    print(`${host}: ${mine.join(" ")}`);
  };
  share();
  for await (const _ of collectors.changes({ signal })) share();
  await registration.close();
}

/**
 * Rendezvous hashing: all hosts compute the same owner. When a host joins or leaves, only that
 * host's applications are reassigned.
 */
function owner(application, hosts) {
  const weight = (host) => createHash("md5").update(`${application} ${host}`).digest("hex");
  return [...hosts].sort((a, b) => (weight(a) < weight(b) ? -1 : 1))[0];
}

run(import.meta, main);
