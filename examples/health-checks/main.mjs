// A web server that is listed only while its health check passes, and a client that follows the list.
// The server changes between healthy and failing every 10 seconds. The member needs two flags:
// `npm start -- --enable-catalog --health-check-allow=127.0.0.1`.
//
//   terminal 1:  node examples/health-checks/main.mjs serve
//   terminal 2:  node examples/health-checks/main.mjs follow

import { once } from "node:events";
import { createServer } from "node:http";
import { ServiceRegistry } from "kvorum";
import { run } from "../run.mjs";

async function serve(registry, print, signal) {
  // Stands in for a real condition, such as a database connection.
  let isHealthy = true;
  const toggle = setInterval(() => {
    isHealthy = !isHealthy;
    print(isHealthy ? "healthy again" : "failing the health check");
  }, 10_000);
  const server = createServer((_, response) => response.writeHead(isHealthy ? 200 : 503).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const address = `127.0.0.1:${server.address().port}`;
    const checks = [{ type: "http", url: "/health", intervalMs: 1000 }];
    const registration = await registry.register("web", { address }, { checks });
    print(`serving at ${address}`);
    await once(signal, "abort");
    await registration.close();
  } finally {
    clearInterval(toggle);
    server.close();
  }
}

async function follow(registry, print, signal) {
  const instances = await registry.follow("web", { signal });
  const show = () =>
    print(`web: ${[...instances].map(({ value }) => value.address).join(" ") || "no instances"}`);
  show();
  for await (const _change of instances.changes()) show();
}

export async function main({ etcd, args: [command], print, signal }) {
  await (command === "serve" ? serve : follow)(new ServiceRegistry(etcd), print, signal);
}

run(import.meta, main);
