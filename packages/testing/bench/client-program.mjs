// Benchmarks one Node.js client library in a separate process, loaded as an application would load
// it:
//
//   node client-program.mjs kvorum|etcd3|grpc-js ENDPOINT MILLISECONDS
//
// Prints JSON: startMs (from the import until the client is created), firstResponseMs (also from
// the import), getsPerSecond, putsPerSecond, memoryMb.

import { performance } from "node:perf_hooks";

const IN_FLIGHT = 100;
const VALUE = "v".repeat(256);

const libraries = {
  async kvorum(endpoint) {
    // The bundle that users install.
    const { Etcd } = await import("../../../dist/client.cjs");
    return new Etcd(endpoint);
  },
  async etcd3(endpoint) {
    const { Etcd3 } = await import("etcd3");
    const client = new Etcd3({ hosts: `http://${endpoint}` });
    return {
      get: (key) => client.get(key).string(),
      put: (key, value) => client.put(key).value(value).exec(),
      close: () => client.close(),
    };
  },
  // Uses Kvorum's codecs, an advantage that grpc-js users do not have.
  async "grpc-js"(endpoint) {
    const { Client, credentials } = await import("@grpc/grpc-js");
    const { etcdserverpb: pb } = await import("@kvorum/proto");
    const client = new Client(endpoint, credentials.createInsecure());
    const asIs = (bytes) => bytes;
    const call = (method, request) =>
      new Promise((resolve, reject) => {
        const path = `/etcdserverpb.KV/${method}`;
        client.makeUnaryRequest(path, asIs, asIs, Buffer.from(request), (error, answer) =>
          error === null ? resolve(answer) : reject(error),
        );
      });
    return {
      get: async (key) => {
        const request = pb.encodeRangeRequest({ key: Buffer.from(key) });
        return pb.decodeRangeResponse(await call("Range", request));
      },
      put: async (key, value) => {
        const request = pb.encodePutRequest({ key: Buffer.from(key), value: Buffer.from(value) });
        return pb.decodePutResponse(await call("Put", request));
      },
      close: () => client.close(),
    };
  },
};

/** Calls per second, with a hundred in flight. */
async function load(durationMs, call) {
  const start = performance.now();
  let count = 0;
  const callers = Array.from({ length: IN_FLIGHT }, async (_, at) => {
    while (performance.now() - start < durationMs) {
      await call(`client/${at}`);
      count++;
    }
  });
  await Promise.all(callers);
  return count / ((performance.now() - start) / 1_000);
}

const [name, endpoint, durationText] = process.argv.slice(2);
const durationMs = Number(durationText);
const start = performance.now();
const library = await libraries[name](endpoint);
const startMs = performance.now() - start;
await library.get("client/0");
const firstResponseMs = performance.now() - start;
const put = (key) => library.put(key, VALUE);
const get = (key) => library.get(key);
await load(durationMs / 2, put);
const putsPerSecond = await load(durationMs, put);
await load(durationMs / 2, get);
const getsPerSecond = await load(durationMs, get);
const memoryMb = process.memoryUsage().rss / 1e6;
library.close();
const times = { startMs, firstResponseMs };
process.stdout.write(JSON.stringify({ ...times, getsPerSecond, putsPerSecond, memoryMb }));
