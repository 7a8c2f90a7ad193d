/**
 * Checks that the v2 API responds to random requests as Go etcd 3.4 does. For longer runs, use
 * `main.ts` in this directory.
 */

import { test } from "node:test";
import { testSeed } from "@kvorum/base/testing";
import { kvorumServer, referenceServer } from "@kvorum/testkit";
import { compareV2 } from "./compare-v2.ts";

const SEED = testSeed(1);
const REQUESTS = 300;

const reference = referenceServer();

test(`${REQUESTS} random v2 API requests get the same responses as from Go etcd, seed ${SEED}`, {
  skip: reference === null ? "not on PATH: etcd" : false,
  timeout: 120_000,
}, async () => {
  await compareV2({
    servers: [reference!, kvorumServer()!],
    seed: SEED,
    requestsCount: REQUESTS,
  });
});
