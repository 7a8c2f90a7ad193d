// Sends HTTP requests round-robin to the servers that are currently registered.
//
//   terminal 1:  node examples/load-balancing/main.mjs serve web-1
//   terminal 2:  node examples/load-balancing/main.mjs serve web-2
//   terminal 3:  node examples/load-balancing/main.mjs send 4

import { once } from "node:events";
import { createServer } from "node:http";
import { ServiceRegistry } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [command, argument], print, signal }) {
  const registry = new ServiceRegistry(etcd);
  if (command === "serve") {
    const server = createServer((_, response) => response.end(`hello from ${argument}`));
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
    const address = `127.0.0.1:${server.address().port}`;
    const registration = await registry.register("web", { address });
    print(`${argument} listens on ${address}`);
    if (!signal.aborted) await once(signal, "abort");
    await registration.close();
    server.close();
    return;
  }
  const servers = await registry.follow("web", { signal });
  for (let i = 0; i < Number(argument); i++) {
    // The list is a local copy, so choosing a server needs no request to etcd.
    const alive = [...servers];
    if (alive.length === 0) throw new Error("no server is registered");
    const response = await fetch(`http://${alive[i % alive.length].value.address}/`, { signal });
    print(`request ${i + 1}: ${await response.text()}`);
  }
}

run(import.meta, main);
