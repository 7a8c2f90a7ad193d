/** Measures the local store by key prefix, incrementally. */

import { bytesToLatin1 } from "@kvorum/base";
import type { ExtensionHost } from "@kvorum/server/extension";
import type { RevisionPosition } from "@kvorum/store";
import { type Usage, UsageTally } from "./tally.ts";

type Host = Pick<ExtensionHost, "replica" | "runSliced" | "stopping">;

export interface UsageOptions {
  readonly depth: number;
  readonly top: number;
}

/** Writes continue during the scan, so the result does not correspond to a single revision. */
export function scanUsage(host: Host, options: UsageOptions): Promise<Usage> {
  return host.runSliced(scan(host, options));
}

function* scan(host: Host, options: UsageOptions): Generator<void, Usage> {
  const tally = new UsageTally(options);
  let current: { key: string; liveBytes: number; historyBytes: number; writes: number } | null =
    null;
  let revisions = 0;
  let position: RevisionPosition | null = null;
  do {
    host.stopping.throwIfAborted();
    position = host.replica.keys.measure(position, (keyBytes, sizeBytes, version) => {
      const key = bytesToLatin1(keyBytes);
      if (current?.key !== key) {
        if (current !== null) tally.add(current);
        current = { key, liveBytes: 0, historyBytes: 0, writes: version };
        revisions = 0;
      }
      if (version > 0) current.liveBytes = sizeBytes;
      else current.historyBytes += sizeBytes;
      current.writes = Math.max(current.writes, ++revisions);
    });
    yield;
  } while (position !== null);
  if (current !== null) tally.add(current);
  return tally.finish();
}
