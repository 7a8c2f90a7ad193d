/** The v2 API gives what that of Go etcd 3.4 gives, to random requests. More: `main.ts` beside it. */

import { test } from "node:test";
import { kvorumServer, referenceServer } from "../process/server-command.ts";
import { compareV2 } from "./compare-v2.ts";

const SEED = Number(process.env["SEED"] ?? 1);
const REQUESTS = 300;

const reference = referenceServer();

test(`${REQUESTS} random requests of the v2 API get the answers of Go etcd, seed ${SEED}`, {
  skip: reference === null ? "not on PATH: etcd" : false,
  timeout: 120_000,
}, async () => {
  await compareV2({
    servers: [reference!, kvorumServer()!],
    seed: SEED,
    requestsCount: REQUESTS,
  });
});
