/** Decides when a checker may hand its instances to another member, and when it takes them back. */

import type { Clock, Timers } from "@kvorum/base";
import {
  type CatalogView,
  type CheckResult,
  type InstanceName,
  isNetworkCheck,
  type NetworkCheck,
} from "@kvorum/catalog";
import { pause } from "@kvorum/transport";

const RESIGNATION_MS = 60_000;
const SAMPLE_INTERVAL_MS = 1000;
const LEASE_POLL_MS = 200;

export interface HandoverPorts {
  readonly view: CatalogView;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The Raft term. A new leader extends every lease, which must not count as a renewal. */
  raftTerm(): unknown;
  /** Resolves with null if the lease does not exist. */
  remainingSeconds(lease: bigint): Promise<number | null>;
  probe(name: InstanceName, check: NetworkCheck): Promise<CheckResult>;
}

/**
 * Yields the IDs of the other probing checkers as each is seen to renew its lease. The key alone
 * proves nothing, because it outlives a crashed member by several seconds.
 *
 * @param waitMs - longer than the interval between renewals.
 */
export async function* liveSuccessors(
  { view, clock, timers, raftTerm, remainingSeconds }: HandoverPorts,
  ownId: string,
  waitMs: number,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const lastSeconds = new Map<bigint, number>();
  let term = raftTerm();
  let endMs = clock.monotonicMs() + waitMs;
  while (!signal.aborted && clock.monotonicMs() < endMs) {
    const others = [...view.checkers].filter(([id, { value }]) => id !== ownId && value.canProbe);
    if (others.length === 0) return;
    for (const [id, { lease }] of others) {
      const seconds = lease === null ? null : await remainingSeconds(lease);
      if (term !== raftTerm()) {
        term = raftTerm();
        endMs = clock.monotonicMs() + waitMs;
        lastSeconds.clear();
      } else if (seconds !== null) {
        if (seconds > (lastSeconds.get(lease!) ?? seconds)) yield id;
        lastSeconds.set(lease!, seconds);
      }
    }
    await pause(LEASE_POLL_MS, signal, timers);
  }
}

/**
 * Resolves once most of the sample passes this member's probes or is unlisted. Either shows that the
 * member's network was not at fault, or has recovered. Otherwise resolves after a minute.
 */
export async function untilSampleAgrees(
  { view, clock, timers, probe }: HandoverPorts,
  sample: readonly InstanceName[],
  signal: AbortSignal,
): Promise<void> {
  const agrees = async (name: InstanceName): Promise<boolean> => {
    const instance = view.local.instance(name.service, name.id);
    const checks = instance?.isListed ? (instance.definition?.checks ?? []) : [];
    const results = await Promise.all(checks.filter(isNetworkCheck).map((one) => probe(name, one)));
    return results.every(({ state }) => state !== "critical");
  };
  const endMs = clock.monotonicMs() + RESIGNATION_MS;
  for (;;) {
    await pause(SAMPLE_INTERVAL_MS, signal, timers);
    if (signal.aborted || clock.monotonicMs() >= endMs) return;
    const votes = await Promise.all(sample.map(agrees));
    if (2 * votes.filter(Boolean).length > sample.length) return;
  }
}
