/**
 * Measures how long writes are unavailable after losing the leader: docs/spec/reliability.md 1
 * (P12) and 7.
 */

import { latin1ToBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { type ClusterMember, HANG_LIMIT_MS, pause } from "@kvorum/testkit";
import type { ClusterLoad } from "./cluster-load.ts";
import { performCall } from "./recorded-call.ts";

const PROBE_EVERY_MS = 50;
/**
 * Timeout for each probe write. A probe that is forwarded to the failed leader never gets a
 * response, but it does not delay later probes.
 */
const PROBE_TIMEOUT_MS = 10_000;

/**
 * Returns the milliseconds from `sinceMs` (a performance.now() value) until the first
 * acknowledgement of a write sent after that time. Writes are sent repeatedly to every survivor,
 * because a write forwarded to the lost leader is dropped.
 * @throws Error if no write is acknowledged within HANG_LIMIT_MS.
 */
export async function nextCommittedWriteMs(
  load: ClusterLoad,
  options: { readonly survivors: readonly ClusterMember[]; readonly sinceMs: number },
): Promise<number> {
  const { survivors, sinceMs } = options;
  const clients = await Promise.all(survivors.map((member) => member.connect(HANG_LIMIT_MS)));
  const clientNumber = load.takeClientNumber();
  let probesCount = 0;
  let firstMs: number | null = null;
  const probes: Promise<void>[] = [];
  const probe = async (i: number): Promise<void> => {
    const member = survivors[i]!;
    const request = {
      ...etcdserverpb.createPutRequest(),
      key: latin1ToBytes(`probe/${member.name}`),
      value: latin1ToBytes(`${clientNumber}.${probesCount++} `),
    };
    const operation = await performCall(
      { method: "Put", request },
      {
        recorder: load.recorder,
        client: clients[i]!,
        clientNumber,
        member,
        timeoutMs: PROBE_TIMEOUT_MS,
      },
    );
    load.count(operation);
    if (operation.outcome === "done") firstMs ??= performance.now() - sinceMs;
  };
  try {
    while (firstMs === null) {
      if (performance.now() - sinceMs > HANG_LIMIT_MS) {
        throw new Error(
          `no write was acknowledged in ${HANG_LIMIT_MS} ms after the leader was lost`,
        );
      }
      for (let i = 0; i < survivors.length; i++) probes.push(probe(i));
      await pause(PROBE_EVERY_MS);
    }
    return firstMs;
  } finally {
    // Closing the clients completes the unanswered probes with an unknown outcome.
    for (const client of clients) client.close();
    await Promise.all(probes);
  }
}

/** Returns the nearest-rank `q`-quantile, or 0 if `values` is empty. */
export function quantile(values: readonly number[], q: number): number {
  if (values.length === 0) return 0;
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil(q * sorted.length) - 1)]!;
}
