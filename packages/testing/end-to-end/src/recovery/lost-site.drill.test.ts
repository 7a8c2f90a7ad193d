/** Three Go voters are killed under load. Their clients continue on one of two distant learners. */

import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  clusterPrograms,
  freePorts,
  kvorumServer,
  ServerChild,
  skipWithout,
  skipWithoutPrograms,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { ApiServer } from "../chart/api-server.ts";
import { PatroniNode, postgresPrograms } from "../v2/patroni-node.ts";
import { eventually, movableAddress, readLoad, startLoad } from "./drill.ts";

const VOTERS = ["go-3.7", "go-3.7", "go-3.7"] as const;
const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const skip =
  skipWithoutPrograms(VOTERS) ||
  skipWithout("kube-apiserver", "patroni", "etcdctl") ||
  (postgresPrograms() === null && "not on PATH: PostgreSQL");

test("locks, Patroni and kube-apiserver continue on a recovered standby site", {
  skip,
}, async (t) => {
  const flags = ["--max-learners=2", "--strict-reconfig-check=false"];
  await withCluster({ programs: clusterPrograms(VOTERS), flags, peerLink: {} }, async (cluster) => {
    const voters = [...cluster.members];
    const addLearner = async () => {
      const learner = await cluster.addMember(kvorumServer()!, { isLearner: true });
      await eventually("the learner", () => learner.status().then(Boolean, () => false));
      return learner;
    };
    const learners = [await addLearner(), await addLearner()];
    cluster.links.shape(voters, learners, { roundTripMs: 70 });
    let serving = voters[0]!;
    using address = await movableAddress(() => serving);

    const directory = TemporaryDirectory.create({ name: "lost-site" });
    chmodSync(directory.path, 0o755);
    const [postgresPort, restPort] = (await freePorts(2)) as [number, number];
    const store = { etcd3: { hosts: address.host, use_proxies: true } };
    const patroni = new PatroniNode({
      name: "primary",
      directory: directory.path,
      store,
      postgresPort,
      restPort,
    });
    const [holder, waiter] = ["holder", "waiter"].map(
      (name) => new ServerChild(join(directory.path, name)),
    ) as [ServerChild, ServerChild];
    t.after(async () => {
      await Promise.all([patroni.kill(), holder.kill(), waiter.kill()]);
      directory.remove();
    });
    // `etcdctl lock` uses Go's `concurrency` package, and prints its key once it holds the lock.
    const lock = [
      "etcdctl",
      `--endpoints=${address.host}`,
      "--dial-timeout=1m",
      "lock",
      "--ttl=300",
      "jobs",
    ];
    const holds = ({ output }: ServerChild) => /^jobs\//m.test(output);
    patroni.start();
    holder.start(lock);
    await using kubernetes = await ApiServer.start(`http://${address.host}`);
    const createAndList = (name: string) =>
      eventually(`ConfigMap ${name} in the watch cache`, async () => {
        // A retry fails if the object exists.
        await kubernetes.send("POST", CONFIG_MAPS, { metadata: { name } }).catch(() => {});
        const list = await kubernetes
          .send("GET", `${CONFIG_MAPS}?resourceVersion=0`)
          .catch(() => "");
        return list.includes('"before"') && list.includes(`"${name}"`);
      });
    await createAndList("before");
    await eventually("the clients", async () => holds(holder) && (await patroni.is("primary")));

    const endpoints = `--endpoints=${learners.map(({ clientUrl }) => clientUrl)}`;
    await eventually("a refusal", async () =>
      /has a leader/.test((await runKvorum(["recover", endpoints])).stderr),
    );
    startLoad(serving);
    await eventually("load", async () => (await readLoad(learners[0]!)).size > 200);
    await Promise.all(voters.map((voter) => voter.kill()));
    await eventually("a plan", async () => {
      const { survivor } = JSON.parse(
        (await runKvorum(["recover", endpoints, "-w", "json"])).stdout,
      );
      serving = learners.find(({ clientUrl }) => clientUrl === survivor?.url) ?? serving;
      return survivor !== null;
    });
    assert.match((await runKvorum(["doctor", endpoints, "--window=1s"])).stdout, /kvorum recover/);
    const received = await Promise.all(learners.map(readLoad));

    // The relays in front of the lost voters still accept connections.
    await serving.stop();
    const recovery = await runKvorum([
      "recover",
      "--data-dir",
      serving.dataDirectory,
      "--apply",
      "--assume-lost=m1,m2,m3",
    ]);
    assert.equal(recovery.exit, 0, recovery.stderr);
    serving.launch();
    await serving.serving();
    const kept = await readLoad(serving);
    for (const [key, revision] of received.flatMap((keys) => [...keys]))
      assert.equal(kept.get(key), revision, key);

    waiter.start(lock);
    await createAndList("after");
    // Patroni reads this setting from the store.
    await patroni.patronictl("edit-config", "--force", "--pg", "work_mem=7MB");
    await eventually(
      "Patroni",
      async () => (await patroni.sql("show work_mem")) === "7MB" && patroni.is("primary"),
    );
    assert.deepEqual([holder.exit, holds(waiter)], [null, false]);
    holder.signal("SIGINT");
    await eventually("the next holder", async () => holds(waiter));

    for (const voter of voters) voter.launch();
    await eventually("the old members stop", async () => cluster.up.length === 1);
    for (const { output } of cluster.members.filter((member) => member !== serving))
      assert.match(output, /permanently removed/);
  });
});
