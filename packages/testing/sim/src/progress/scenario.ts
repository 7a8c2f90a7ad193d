/** A cluster with one member that is about to be impaired. The seed selects its size, role and auth. */

import assert from "node:assert/strict";
import { EMPTY_BYTES, SeededRandom } from "@kvorum/base";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { SimulatedMember } from "../cluster/cluster.ts";
import { calmDisk } from "../environment/disk.ts";
import type { Plan } from "../run/plan.ts";
import { PUT, start } from "../testing/scripted-cluster.ts";
import { GoClient, ROOT } from "./go-client.ts";

const STEP_MS = 10;
const LIMIT_MS = 120_000;

export async function startScenario(seed: number, settings: Partial<Plan["settings"]> = {}) {
  const random = new SeededRandom(seed);
  const fixture = await start(random.pick([3, 3, 5]), {
    snapshotCount: 100_000,
    snapshotCatchUpEntries: 100_000,
    quotaBackendBytes: 0,
    autoCompaction: null,
    corruptCheckMs: 0,
    compactHashCheckMs: 0,
    ...settings,
  });
  const { cluster, network, leader, followers, run } = fixture;
  const victim = seed % 3 === 0 ? leader : random.pick(followers);
  const others = cluster.members.filter((member) => member !== victim);
  const hasPassword = seed % 2 === 0;

  /** Advances the simulated time until `work` has finished. */
  async function finish<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    for (let elapsedMs = 0; !isDone; elapsedMs += STEP_MS) {
      assert.ok(elapsedMs < LIMIT_MS, "a call never finished");
      await run(STEP_MS);
    }
    return await work;
  }

  async function connect(members: readonly SimulatedMember[]): Promise<GoClient> {
    const connections = members.map((member) => cluster.connect(member)!);
    const client = new GoClient(network.scheduler, connections, hasPassword);
    await finish(client.logIn());
    return client;
  }

  for (const [method, request] of hasPassword ? AUTH_SETUP : []) {
    fixture.call(leader, method, request);
    await run(100);
  }
  const healthy = await connect([others[0]!]);
  return {
    ...fixture,
    victim,
    others,
    random,
    healthy,
    connect,
    finish,
    /** Makes a call through a healthy member, and asserts that it succeeds. */
    async must(method: string, request: Uint8Array): Promise<Uint8Array> {
      const result = await finish(healthy.call(method, request));
      if (typeof result === "string")
        assert.fail(`${method} failed on a healthy member: ${result}`);
      return result;
    },
    /** Writes through a healthy member for the rest of the run, so that the victim can fall behind. */
    async keepWriting(): Promise<void> {
      for (;;) {
        void healthy.call("KV/Put", PUT);
        await healthy.sleep(300);
      }
    },
    heal(): void {
      network.healAll();
      network.stallsRequest = () => false;
      victim.disk.settings = calmDisk;
    },
  };
}

const AUTH_SETUP = [
  ["Auth/UserAdd", pb.encodeAuthUserAddRequest(ROOT)],
  ["Auth/UserGrantRole", pb.encodeAuthUserGrantRoleRequest({ user: "root", role: "root" })],
  ["Auth/AuthEnable", EMPTY_BYTES],
] as const;
