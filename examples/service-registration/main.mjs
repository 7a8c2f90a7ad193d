// Services register themselves, and clients look up the running instances.
//
//   terminal 1:  node examples/service-registration/main.mjs serve api 10.0.0.1:80
//   terminal 2:  node examples/service-registration/main.mjs find api

import { once } from "node:events";
import { ServiceRegistry } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, service, address], print, signal }) {
  const registry = new ServiceRegistry(etcd);
  if (command === "find") {
    for (const instance of await registry.instances(service)) print(instance.address);
    return;
  }
  // The registration has a lease, so it expires if this process dies.
  const registration = await registry.register(service, { address });
  print(`${service} at ${address}`);
  await once(signal, "abort");
  await registration.close();
}

run(import.meta, main);
