/**
 * Light clients that run alongside a heavy load: a watcher and a liveness probe. They run on a
 * dedicated thread so that the other clients in this process do not delay them.
 */

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Figure } from "./scenario.ts";

/** Resolves once the bystander clients are running. `figures` resolves after `over` is aborted. */
export async function startBystanders(
  port: number,
  over: AbortSignal,
): Promise<{ readonly figures: Promise<Figure[]> }> {
  const thread = new Worker(new URL("./bystanders-thread.ts", import.meta.url), {
    workerData: port,
  });
  over.addEventListener("abort", () => thread.postMessage(null));
  await once(thread, "message");
  return { figures: once(thread, "message").then(([figures]) => figures as Figure[]) };
}
