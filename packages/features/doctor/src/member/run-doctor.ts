/** Runs doctor for one HTTP request. It is loaded on first use, which shortens a member's startup. */

import type { Calls } from "@kvorum/feature-kit";
import { clientOfCaller } from "@kvorum/feature-kit/local-client";
import { diagnose } from "../diagnose.ts";
import { collectEvidence } from "./member-evidence.ts";

export async function runDoctor(
  calls: Calls,
  { windowMs, stop }: { windowMs: number; stop: AbortController },
): Promise<ReturnType<typeof diagnose>> {
  const etcd = clientOfCaller(calls);
  // Shutdown closes the client.
  etcd.client.closing.addEventListener("abort", () => stop.abort());
  try {
    return diagnose(await collectEvidence(calls.host, etcd, { windowMs, signal: stop.signal }));
  } finally {
    etcd.close();
  }
}
