/**
 * Clients that want little of a member while others want much: a watcher and a liveness probe. They have
 * a thread of their own, so that they do not wait for the other clients of this process.
 */

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Figure } from "./scenario.ts";

/** Resolves when they are at work; what they have noticed comes after `over`. */
export async function startBystanders(
  port: number,
  over: AbortSignal,
): Promise<{ readonly figures: Promise<Figure[]> }> {
  const thread = new Worker(new URL("./bystanders-thread.js", import.meta.url), {
    workerData: port,
  });
  over.addEventListener("abort", () => thread.postMessage(null));
  await once(thread, "message");
  return { figures: once(thread, "message").then(([figures]) => figures as Figure[]) };
}
