import { readMetrics } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import type { Values } from "../evidence/evidence.ts";

/** Limits how often status requests make this member render its metrics. */
const READING_TTL_MS = 500;

/** Returns the function that produces this member's section of the cluster status. */
export function statusSection(host: ExtensionHost): () => object {
  let cached = { atMs: Number.NEGATIVE_INFINITY, values: {} as Values };
  return () => {
    const nowMs = host.clock.monotonicMs();
    if (nowMs - cached.atMs > READING_TTL_MS) {
      cached = { atMs: nowMs, values: readMetrics(host.metrics.expose()).values };
    }
    return { ...cached.values, wallMs: host.clock.wallMs() };
  };
}
