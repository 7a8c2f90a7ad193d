/**
 * Tests health checks while real members fail. The simulation in packages/client/catalog covers many more
 * schedules.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { describe, type TestContext, test } from "node:test";
import {
  type Cluster,
  type ClusterMember,
  clusterPrograms,
  drillLimitMs,
  NamespaceNetwork,
  until,
  withCluster,
} from "@kvorum/testkit";
import { callApi, eventually, untilCheckers } from "../testing/catalog-calls.ts";

/**
 * The documented time limit for unlisting a failed instance: 6 s to detect a refused connection, 6
 * s for another member to take over the check, and the time for an election.
 */
const UNLISTED_WITHIN_MS = 6000 + 6000 + 3000;
const INSTANCES = 18;

interface Fault {
  readonly network?: NamespaceNetwork;
  inject(victim: ClusterMember, cluster: Cluster): unknown;
  heal(victim: ClusterMember): unknown;
}

async function listen(t: TestContext, host: string) {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, host), "listening");
  t.after(() => server.close());
  return { server, address: `${host}:${(server.address() as AddressInfo).port}` };
}

/**
 * Picks an instance whose health check runs on the leader, then makes both the leader and that
 * instance's check target fail.
 */
async function survives(t: TestContext, { network, inject, heal }: Fault): Promise<void> {
  const host = network?.harnessAddress ?? "127.0.0.1";
  const flags = ["--enable-catalog", "--enable-plain-api", `--health-check-allow=${host}`];
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, flags, network: network ?? null }, async (cluster) => {
    for (const { clientUrl } of cluster.members) await untilCheckers(clientUrl, 3);
    const victim = await cluster.leader();
    const { clientUrl: url } = cluster.members.find((member) => member !== victim)!;
    const instances = async (): Promise<{ id: string; listed: boolean; checker: string }[]> =>
      (await callApi(url, "GET /services/web?stale=true")).instances;
    const targets = [];
    const ofVictim = async () =>
      (await instances()).filter(({ checker }) => checker === victim.name);
    while (targets.length < INSTANCES || (await ofVictim()).length < 2) {
      const target = await listen(t, host);
      const definition = { address: target.address, checks: [{ type: "tcp" }] };
      await callApi(url, `PUT /services/web/${targets.length}`, definition);
      targets.push(target);
    }
    const listings = async (): Promise<{ key: string; revision: number }[]> =>
      (await callApi(url, "GET /range?prefix=services/&stale=true")).entries;
    await eventually("all listed", async () => (await listings()).length === targets.length);
    const dead = (await ofVictim())[0]!.id;
    const healthy = (await listings()).filter(({ key }) => key !== `services/web/${dead}`);

    await inject(victim, cluster);
    targets[Number(dead)]!.server.close();
    const startMs = performance.now();
    await until(async () => (await instances()).some(({ id, listed }) => id === dead && !listed), {
      limitMs: drillLimitMs(UNLISTED_WITHIN_MS),
      what: "the dead instance being unlisted",
    });
    t.diagnostic(`unlisted after ${Math.round(performance.now() - startMs)} ms`);

    await heal(victim);
    await eventually("the member checking again", async () => (await ofVictim()).length >= 2);
    await cluster.agreement();
    assert.deepEqual(await listings(), healthy, "a healthy instance's listing was touched");
  });
}

describe("a failed checker's instances stay listed unless they die", { concurrency: true }, () => {
  test("killed", (t) =>
    survives(t, {
      inject: (victim) => victim.kill(),
      heal(victim) {
        victim.launch();
        return victim.serving();
      },
    }));

  test("paused", (t) =>
    survives(t, { inject: (victim) => victim.pause(), heal: (victim) => victim.resume() }));

  test("partitioned", { skip: NamespaceNetwork.skip() }, async (t) => {
    const network = NamespaceNetwork.create(3);
    try {
      await survives(t, {
        network,
        inject(victim, { members }) {
          const index = members.indexOf(victim);
          network.cut(
            [index],
            [0, 1, 2].filter((other) => other !== index),
          );
        },
        heal: () => network.heal(),
      });
    } finally {
      network.dispose();
    }
  });
});
