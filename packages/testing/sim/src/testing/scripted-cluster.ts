/** A running cluster with production timeouts, and helpers for scripted faults and calls. */

import { etcdserverpb } from "@kvorum/proto";
import type { Departure } from "../cluster/calls.ts";
import { makeCluster } from "./calm-cluster.ts";

export const ELECTION_TIMEOUT_MS = 1000;
export const REQUIRE_LEADER = { hasleader: "true" };
export const RANGE = etcdserverpb.encodeRangeRequest({ key: Uint8Array.of(1) });
export const PUT = etcdserverpb.encodePutRequest({ key: Uint8Array.of(1) });

export type ScriptedCluster = Awaited<ReturnType<typeof start>>;

export async function start(membersCount = 3, changes = {}) {
  const { cluster, scheduler, network } = makeCluster(membersCount, {
    heartbeatIntervalMs: 100,
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    preVote: true,
    fastFailover: true,
    flowLimits: {},
    ...changes,
  });
  for (const member of cluster.members) cluster.start(member);
  await scheduler.run(10_000);
  const leader = cluster.leader()!;
  const followers = cluster.members.filter((member) => member !== leader);
  const run = (durationMs: number) => scheduler.run(scheduler.nowMs + durationMs);
  const term = () => Math.max(...cluster.members.map(({ life }) => life?.node?.term ?? 0));

  /** Returns the connection that all scripted calls to the member share. */
  const connection = (member: typeof leader) =>
    [...member.connections][0] ?? cluster.connect(member)!;

  /** Starts a call. The result is filled in when it completes. */
  function call(
    member: typeof leader,
    method: string,
    request: Uint8Array,
    metadata = {},
    departure: Departure = "prompt",
  ) {
    const startMs = scheduler.nowMs;
    const result = { elapsedMs: Infinity, error: "", response: new Uint8Array() as Uint8Array };
    const end = (fields: Partial<typeof result>) =>
      void Object.assign(result, fields, { elapsedMs: scheduler.nowMs - startMs });
    connection(member).unary(
      method.startsWith("/") ? method : `/etcdserverpb.${method}`,
      request,
      { timeoutMs: null, metadata, departure },
      {
        responded: (response) => end({ response }),
        failed: ({ message }) => end({ error: message }),
        lost: (error) => end({ error }),
      },
    );
    return result;
  }
  const put = (member: typeof leader) => call(member, "KV/Put", PUT);
  const cut = (a: typeof leader, b: typeof leader) => {
    network.cut(a.name, b.name);
    network.cut(b.name, a.name);
  };
  const reportLeaderDown = (observer: typeof leader) =>
    network.reportDown(observer.host, leader.host.station!);
  const stall = (member: typeof leader, durationMs: number) => {
    member.disk.stalledUntilMs = scheduler.nowMs + durationMs;
  };
  return {
    stall,
    cluster,
    network,
    leader,
    followers,
    run,
    term,
    connection,
    call,
    put,
    cut,
    reportLeaderDown,
  };
}
