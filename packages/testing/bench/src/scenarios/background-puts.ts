/**
 * A client that writes while a scenario does other work.
 *
 * A member that starts with a snapshot needs such writes: Go etcd 3.7 fails to publish its attributes
 * with "too many requests", and does not serve clients, until an entry follows the snapshot.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMember } from "@kvorum/testkit";

const INTERVAL_MS = 5;
/** A timeout long enough that only a hang reaches it. */
const TIMEOUT = { timeoutMs: 600_000 };

/** Sends puts sequentially until `work` settles. Returns their highest latency in milliseconds. */
export async function putDuring(member: ClusterMember, work: () => Promise<void>): Promise<number> {
  using client = await member.connect();
  const end = new AbortController();
  let longestMs = 0;
  const put = async (): Promise<void> => {
    while (!end.signal.aborted) {
      const startMs = performance.now();
      await client.invoke("KV/Put", { key: Buffer.from("other") }, TIMEOUT);
      longestMs = Math.max(longestMs, performance.now() - startMs);
      await sleep(INTERVAL_MS);
    }
  };
  await Promise.all([put(), work().finally(() => end.abort())]);
  return longestMs;
}
