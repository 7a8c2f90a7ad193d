/** A scenario with helpers that put its victim into one state and measure what a client experiences. */

import assert from "node:assert/strict";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { Plan } from "../run/plan.ts";
import { RANGE } from "../testing/scripted-cluster.ts";
import type { GoClient } from "./go-client.ts";
import { startScenario } from "./scenario.ts";

export const LAG_MS = 4000;
/** Both seeds select a follower as the victim. */
const SEEDS = { plain: 1, password: 2 };

export async function startImpaired(
  auth: keyof typeof SEEDS = "plain",
  settings: Partial<Plan["settings"]> = {},
) {
  const scenario = await startScenario(SEEDS[auth], settings);
  const { network, victim, others, healthy, cut, finish, must, run } = scenario;
  const { isolation } = victim.life!.member!.replica;
  const now = () => network.scheduler.nowMs;

  async function until(isDone: () => boolean): Promise<number> {
    const startMs = now();
    while (!isDone()) {
      assert.ok(now() - startMs < 60_000, "the condition never became true");
      await run(10);
    }
    return now() - startMs;
  }

  /** Delays the victim's entries. A follower learns of its lag from the read indexes of its clients. */
  function startLag(lagMs = LAG_MS): void {
    for (const other of others) network.delayAppends(other.name, victim.name, lagMs);
    void scenario.keepWriting();
    void (async () => {
      for (;;) {
        await healthy.sleep(300);
        scenario.call(victim, "KV/Range", RANGE);
      }
    })();
  }

  /** Resolves with the duration of a call, or with Infinity if it fails. */
  async function time(client: GoClient, ...call: Parameters<GoClient["call"]>): Promise<number> {
    const startMs = now();
    return typeof (await client.call(...call)) === "string" ? Infinity : now() - startMs;
  }

  const impaired = () => until(() => isolation.state !== "connected");
  return {
    ...scenario,
    all: [victim, ...others],
    isolation,
    now,
    until,
    startLag,
    time,
    /** Like `time`, and advances the simulated time. */
    measure: (...call: Parameters<typeof time>) => finish(time(...call)),
    async fallBehind(lagMs = LAG_MS): Promise<void> {
      startLag(lagMs);
      await impaired();
      await run(lagMs);
    },
    async cutOff(): Promise<void> {
      for (const other of others) cut(victim, other);
      await impaired();
    },
    /** Cuts all links between the members. */
    async loseQuorum(): Promise<void> {
      const { members } = scenario.cluster;
      for (const a of members) for (const b of members) if (a !== b) cut(a, b);
      await impaired();
    },
    /** Stalls the victim's Raft messages, while its forwarded renewals still reach the leader. */
    async stallRaft(): Promise<void> {
      for (const other of others) network.clog(victim.name, other.name, 3_600_000);
      scenario.call(victim, "KV/Range", RANGE);
      await impaired();
    },
    grant: (ID: bigint, TTL: number) =>
      must("Lease/LeaseGrant", pb.encodeLeaseGrantRequest({ ID, TTL })),
    isAlive: (ID: bigint) => others[0]!.life!.member!.store.lessor.exists(ID),
  };
}

/** Asserts an upper bound on a count or on a simulated duration. */
export function assertAtMost(value: number, limit: number): void {
  assert.ok(value <= limit, `${value} exceeds ${limit}`);
}
