/**
 * Sends bursts from real clients to Kvorum. If a call fails, the same burst is sent to Go etcd, which
 * must return the same error. KVORUM_SEEDS selects the random bursts. To test a small heap, set
 * NODE_OPTIONS=--max-old-space-size=256.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  etcd37Server,
  seedSetting,
  serverUnderTest,
  skipWithout,
  testSeeds,
} from "@kvorum/testkit";
import { type Burst, burstOf } from "./burst.ts";
import { CLIENT_FAILED, sendBurst } from "./deployment.ts";
import { goClient, grpcioClient, jetcdClient } from "./external-clients.ts";
import { apiServerClient, gatewayClient, libraryClient } from "./node-clients.ts";

const CLIENTS = {
  go: { send: goClient, programs: ["go"] },
  jetcd: { send: jetcdClient, programs: ["mvn", "java"] },
  grpcio: { send: grpcioClient, programs: ["python3"] },
  library: { send: libraryClient, programs: [] },
  gateway: { send: gatewayClient, programs: [] },
  "kube-apiserver": { send: apiServerClient, programs: ["kube-apiserver"] },
} as const;

const PLAIN: Burst = {
  client: "go",
  route: "direct",
  member: "single",
  pauseMs: 0,
  operation: "put",
  count: 200,
  bytes: 100_000,
  cancelEvery: 0,
  watches: 0,
};
const PAUSED_LEADER = { member: "follower", pauseMs: 1_000 } as const;

const KNOWN_BURSTS: Readonly<Record<string, Partial<Burst>>> = {
  "150 puts of 200 kB from Go": { count: 150, bytes: 200_000, pauseMs: 1_000 },
  "200 puts of 100 kB from jetcd": { client: "jetcd", pauseMs: 1_000 },
  "200 puts of 100 kB from grpcio": { client: "grpcio", pauseMs: 1_000 },
  "100 gets of 1 MB through a follower": {
    member: "follower",
    operation: "get",
    count: 100,
    bytes: 1e6,
  },
  "ten unread watches": { watches: 10, bytes: 100 },
  "300 canceled calls": { ...PAUSED_LEADER, count: 300, bytes: 100, cancelEvery: 1 },
  "8,000 reads while the leader pauses": {
    ...PAUSED_LEADER,
    operation: "get",
    count: 8_000,
    bytes: 100,
  },
  "64 puts of 1 MB while the leader pauses": { ...PAUSED_LEADER, count: 64, bytes: 1e6 },
  "200 Secrets of 100 kB while the member pauses": { client: "kube-apiserver", pauseMs: 8_000 },
};

const server = serverUnderTest();

async function compare(t: TestContext, burst: Burst): Promise<void> {
  const { send, programs } = CLIENTS[burst.client];
  const proxies = burst.route === "haproxy" ? ["haproxy"] : [];
  const missing = skipWithout("etcd-3.7", "openssl", ...programs, ...proxies);
  if (typeof server === "string" || missing) return t.skip(missing || `${server}`);
  const { errors, peakMib, logs } = await sendBurst(server, send, burst);
  t.diagnostic(`peak memory ${peakMib} MiB: ${JSON.stringify(burst)}`);
  if (errors.size === 0) return;
  const reference = await sendBurst(etcd37Server()!, send, burst);
  const summary = JSON.stringify({ kvorum: [...errors], go: [...reference.errors] });
  t.diagnostic(summary);
  const isShared = (kind: string) => reference.errors.has(kind) && !kind.startsWith(CLIENT_FAILED);
  assert.ok([...errors.keys()].every(isShared), `${summary}\n${logs}`);
}

for (const [name, changes] of Object.entries(KNOWN_BURSTS)) {
  test(`known burst: ${name}`, (t) => compare(t, { ...PLAIN, ...changes }));
}

for (const seed of testSeeds("1-20")) {
  test(`random burst: ${seedSetting(seed)}`, (t) => compare(t, burstOf(seed)));
}
