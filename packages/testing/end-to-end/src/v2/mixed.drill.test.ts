/**
 * Checks that Go etcd 3.4 members and Kvorum members keep identical v2 stores, including indexes
 * and history, across kills, restarts and snapshots sent in either direction.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import {
  type Cluster,
  type ClusterMember,
  kvorumServer,
  referenceServer,
  withCluster,
} from "@kvorum/testkit";
import { send } from "./compare-v2.ts";
import type { V2Request } from "./request-generator.ts";

const SEED = testSeed(1);
/**
 * Number of log entries that Go etcd 3.4 retains below its snapshot index, regardless of its flags.
 */
const KEPT_ENTRIES = 5000;
const SENDERS = 32;
const AGREEMENT_LIMIT_MS = 30_000;

class Traffic {
  readonly #cluster: Cluster;
  readonly #random = new SeededRandom(SEED);

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Sends `count` requests concurrently to random running members, ignoring failures. */
  async send(count: number): Promise<void> {
    let left = count;
    const sender = async (): Promise<void> => {
      while (left-- > 0) {
        const { up } = this.#cluster;
        const { clientUrl } = up[this.#random.below(up.length)]!;
        await send(clientUrl, this.#next()).catch(() => null);
      }
    };
    await Promise.all(Array.from({ length: SENDERS }, sender));
  }

  #next(): V2Request {
    const random = this.#random;
    const parts = Array.from({ length: 1 + random.below(3) }, () => "abcd"[random.below(4)]);
    const path = `/v2/keys/${parts.join("/")}`;
    const body = `value=${random.below(1000)}`;
    switch (random.below(8)) {
      case 0:
        return { method: "DELETE", path: `${path}?recursive=true` };
      case 1:
        return { method: "POST", path, body };
      case 2:
        return { method: "PUT", path, body: `${body}&ttl=${1 + random.below(3)}` };
      case 3:
        return { method: "PUT", path, body: "prevExist=true&refresh=true&ttl=5" };
      default:
        return { method: "PUT", path, body };
    }
  }
}

/** Returns one member's keys and a recent event from its history, as a string. */
async function stateOf({ clientUrl }: ClusterMember): Promise<string> {
  const all = { method: "GET", path: "/v2/keys/?recursive=true&sorted=true" };
  const { headers, body } = await send(clientUrl, all);
  const index = Number(headers["x-etcd-index"]);
  // Start at a past index, so that the watch returns a recorded key change without waiting.
  const path = `/v2/keys/?wait=true&recursive=true&waitIndex=${Math.max(1, index - 900)}`;
  const event = await send(clientUrl, { method: "GET", path });
  // Ignore TTLs. Go etcd reports the TTL that remained when it applied the event, which can be
  // negative.
  return `${index} ${body} ${event.body}`.replace(/"ttl":-?\d+,/g, "");
}

async function assertSame({ up }: Cluster, context: string): Promise<void> {
  const limitMs = performance.now() + AGREEMENT_LIMIT_MS;
  for (;;) {
    const states = await Promise.all(up.map(stateOf));
    if (new Set(states).size === 1) return;
    if (performance.now() > limitMs)
      assert.deepEqual(states.slice(1), states.slice(0, -1), context);
    await pause(200);
  }
}

const go = referenceServer();
const kvorum = kvorumServer();

test("two Go members and a Kvorum member agree on every v2 key and index", {
  skip: go === null ? "not on PATH: etcd" : false,
  timeout: 240_000,
}, async () => {
  const options = {
    programs: [go!, go!, kvorum!],
    flags: ["--enable-v2", "--snapshot-count", "300"],
  };
  await withCluster(options, async (cluster) => {
    const traffic = new Traffic(cluster);
    const [first, , own] = cluster.members;
    await traffic.send(300);
    await assertSame(cluster, "after the first requests");
    for (const [member, missedCount, context] of [
      [own!, 200, "Kvorum catches up from the log"],
      [first!, 200, "Go catches up from the log"],
      [own!, KEPT_ENTRIES + 1000, "Kvorum takes a snapshot of Go's"],
    ] as const) {
      await member.kill();
      await cluster.leader();
      await traffic.send(missedCount);
      member.launch();
      await member.serving();
      await assertSame(cluster, context);
    }
    await first!.kill();
    await cluster.moveLeader(own!);
    await traffic.send(KEPT_ENTRIES + 1000);
    first!.launch();
    await first!.serving();
    await assertSame(cluster, "Go takes a snapshot of Kvorum's");
    await traffic.send(100);
    await assertSame(cluster, "after the last requests");
  });
});
