/** Tests that failover is invisible to Go's clientv3. The client is in testkit/peers/go-client. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { clusterPrograms, HANG_LIMIT_MS, skipWithout, withCluster } from "@kvorum/testkit";

const PROGRAM = "etcd-go-client";
const WATCHES = 60;
const KILLS = 20;
// The election timeout is long enough that host load alone does not trigger an election.
const flags = ["--election-timeout=2500"];

test(`clientv3 keeps ${WATCHES} leader-requiring watches and a lock through ${KILLS} leader kills`, {
  skip: skipWithout(PROGRAM),
}, async () => {
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, flags }, async (cluster) => {
    const endpoints = cluster.members.map(({ clientUrl }) => clientUrl);
    const client = spawn(PROGRAM, [String(WATCHES), ...endpoints]);
    const closed = once(client, "close");
    let errors = "";
    client.stderr.on("data", (chunk) => {
      errors += chunk;
    });
    client.stdin.on("error", (error) => {
      errors += `${error}\n`;
    });
    const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
    const check = async (when: string): Promise<void> => {
      const timer = setTimeout(() => client.kill(), HANG_LIMIT_MS);
      client.stdin.write("\n");
      const { value } = await lines.next();
      clearTimeout(timer);
      if (value !== "ok") await closed;
      assert.equal(value, "ok", `${when}: ${errors}`);
    };
    try {
      await check("before the first kill");
      for (let kill = 1; kill <= KILLS; kill++) {
        await cluster.agreement();
        const leader = await cluster.leader();
        await leader.kill();
        await check(`after kill ${kill}`);
        leader.launch();
        await leader.serving();
      }
      await check("after the last restart");
    } finally {
      client.kill();
      await closed;
    }
  });
});
