// A complete service: typed configuration that reloads, an election, and a graceful shutdown.
// Compile and test it, and then start several instances. Node.js also runs this file directly.
//
//   npx tsc -p examples/typescript-service
//   node --test examples/typescript-service/dist/service.test.mjs
//   node examples/typescript-service/dist/main.mjs host-1
//   bin/etcdctl put reporter/config '{"message":"hi","intervalMs":500}'
//   bin/etcdctl watch reporter/report

import { hostname } from "node:os";
import { Etcd } from "kvorum";
import { runService } from "./service.mts";

const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

const etcd = new Etcd((process.env["ETCD"] ?? "localhost:2379").split(","));
try {
  const name = process.argv[2] ?? hostname();
  await runService(etcd, { name, signal: stop.signal, log: console.log });
} finally {
  etcd.close();
}
