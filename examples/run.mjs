// Shared setup for the examples: the client, the arguments, and Ctrl-C handling. `node
// examples/NAME/main.mjs` runs an example against localhost:2379, or against the endpoints in the
// ETCD environment variable.

import { fileURLToPath } from "node:url";
import { Etcd } from "kvorum";

/** Runs `main` if its module is the entry point, but not if a test imported it. */
export function run(meta, main) {
  if (process.argv[1] !== fileURLToPath(meta.url)) return;
  const etcd = new Etcd((process.env.ETCD ?? "localhost:2379").split(","));
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort());
  main({ etcd, args: process.argv.slice(2), print: console.log, signal: stop.signal })
    .catch((error) => {
      if (stop.signal.aborted) return;
      console.error(String(error));
      process.exitCode = 1;
    })
    .finally(() => etcd.close());
}
