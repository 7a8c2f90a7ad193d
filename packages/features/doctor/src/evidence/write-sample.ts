/** Watches all keys for a short time, to find the key and the prefix that are written most. */

import { bytesToLatin1, bytesToText, latin1ToBytes } from "@kvorum/base";
import { prefixOf } from "@kvorum/feature-kit";
import { type Client, ClientError, WatchConnection } from "@kvorum/transport";
import type { Evidence, WriteCount, WriteSample } from "./evidence.ts";

/** The watch stops early at either limit, so that it adds little load to a busy cluster. */
const MAX_WRITES = 20_000;
const MAX_BYTES = 32 * 1024 * 1024;
const PREFIX_DEPTH = 2;
const ALL_KEYS = Uint8Array.of(0);

type Counts = Map<string, { name: string; writes: number; bytes: number }>;

/**
 * Samples writes until `signal` is aborted. If the watch fails, resolves with a string that
 * explains why.
 */
export async function sampleWrites(
  client: Client,
  signal: AbortSignal,
): Promise<WriteSample | string> {
  const keys: Counts = new Map();
  const prefixes: Counts = new Map();
  let [writes, bytes] = [0, 0];
  let startedMs: number | null = null;
  const connection = new WatchConnection(client, { requireLeader: false, yieldsCreation: true });
  const watch = connection.watch({ key: ALL_KEYS, rangeEnd: ALL_KEYS });
  const stop = () => watch.cancel();
  signal.addEventListener("abort", stop);
  if (signal.aborted) stop();
  try {
    for await (const response of watch) {
      if (response.canceled) return `cannot watch all keys: ${response.cancelReason}`;
      startedMs ??= client.clock.monotonicMs();
      for (const { kv } of response.events) {
        if (kv === null) continue;
        const key = bytesToLatin1(kv.key);
        const size = kv.key.length + kv.value.length;
        add(keys, key, size);
        add(prefixes, prefixOf(key, PREFIX_DEPTH), size);
        writes++;
        bytes += size;
      }
      if (writes >= MAX_WRITES || bytes >= MAX_BYTES) break;
    }
  } catch (error) {
    if (error instanceof ClientError) return `cannot watch all keys: ${error.message}`;
    throw error;
  } finally {
    signal.removeEventListener("abort", stop);
    connection.close();
  }
  if (startedMs === null) return "the watch did not start within the window";
  const seconds = (client.clock.monotonicMs() - startedMs) / 1000;
  return {
    seconds,
    writes,
    bytes,
    key: highest(keys, "writes"),
    prefix: highest(prefixes, "bytes"),
  };
}

function add(counts: Counts, name: string, bytes: number): void {
  const count = counts.get(name) ?? { name, writes: 0, bytes: 0 };
  count.writes++;
  count.bytes += bytes;
  counts.set(name, count);
}

function highest(counts: Counts, by: "writes" | "bytes"): WriteCount | null {
  let best: WriteCount | null = null;
  for (const count of counts.values()) if (best === null || count[by] > best[by]) best = count;
  return best && { ...best, name: bytesToText(latin1ToBytes(best.name)) };
}

/** Returns the evidence without any etcd keys, so that it can be shared. */
export function withoutKeys(evidence: Evidence): Evidence {
  const { writes } = evidence;
  if (typeof writes === "string") return evidence;
  const redact = (count: WriteCount | null) => count && { ...count, name: "REDACTED" };
  return {
    ...evidence,
    writes: { ...writes, key: redact(writes.key), prefix: redact(writes.prefix) },
  };
}
