/**
 * Worker thread for bystanders.ts. It receives a port, posts a message once it is running, and
 * posts its figures when stopped.
 */

import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { etcdserverpb } from "@kvorum/proto";
import { RawClient, RawConnection } from "@kvorum/testkit";
import { LatencyHistogram } from "../latency-histogram.ts";
import { LoadError } from "../load-run.ts";
import { type Figure, latencyFigures } from "./scenario.ts";

const PAUSE_MS = 20;
const TICK_MS = 10;
/** A timeout long enough that only a hang reaches it. */
const LIMIT_MS = 60_000;

/**
 * Repeatedly measures the time from a put to its event on another connection, until `over` is
 * aborted.
 */
async function watchMeanwhile(port: number, over: AbortSignal): Promise<Figure[]> {
  const key = Buffer.from("watched");
  const writer = await RawClient.connect({ port });
  const watcher = await RawConnection.connect({ port });
  const responses = new EventTarget();
  const nextResponse = () => once(responses, "response", { signal: AbortSignal.timeout(LIMIT_MS) });
  const histogram = new LatencyHistogram();
  let failure: string | null = null;
  try {
    const stream = watcher.open(watcher.template("/etcdserverpb.Watch/Watch"), {
      message: () => responses.dispatchEvent(new Event("response")),
      ended: (status, message) => {
        failure = `the watch ended with ${status}: ${message}`;
        responses.dispatchEvent(new Event("response"));
      },
    });
    watcher.send(stream, etcdserverpb.encodeWatchRequest({ createRequest: { key } }), {
      endStream: false,
    });
    await nextResponse();
    do {
      const startMs = performance.now();
      await Promise.all([
        nextResponse().then(() => histogram.record((performance.now() - startMs) * 1000)),
        writer.invoke("KV/Put", { key, value: key }, { timeoutMs: LIMIT_MS }),
      ]);
      await sleep(PAUSE_MS);
      if (failure !== null) throw new LoadError(failure);
    } while (!over.aborted);
  } finally {
    writer.close();
    watcher.destroy();
  }
  return latencyFigures("watch", {
    p50Us: histogram.percentileUs(0.5),
    p99Us: histogram.percentileUs(0.99),
  });
}

/** Requests `/livez` on a new connection each time, like a kubelet. */
async function probe(port: number): Promise<void> {
  const signal = AbortSignal.timeout(LIMIT_MS);
  const request = get({ host: "127.0.0.1", port, path: "/livez", agent: false, signal });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  await once(response.resume(), "end");
  // Old etcd releases lack this endpoint, but a 404 also proves liveness.
  if (response.statusCode !== 200 && response.statusCode !== 404) {
    throw new LoadError(`/livez returned ${response.statusCode}`);
  }
}

async function probeMeanwhile(port: number, over: AbortSignal): Promise<Figure[]> {
  let longestMs = 0;
  do {
    const startMs = performance.now();
    await probe(port);
    longestMs = Math.max(longestMs, performance.now() - startMs);
    await sleep(5 * PAUSE_MS);
  } while (!over.aborted);
  return [{ name: "longest /livez", value: longestMs, unit: "ms", better: "less" }];
}

/**
 * Measures this thread's longest pause. Virtual machines stall occasionally, and the thread cannot
 * see a response while it is stalled.
 */
async function ownPauses(_port: number, over: AbortSignal): Promise<Figure[]> {
  let longestMs = 0;
  do {
    const startMs = performance.now();
    await sleep(TICK_MS);
    longestMs = Math.max(longestMs, performance.now() - startMs - TICK_MS);
  } while (!over.aborted);
  return [{ name: "longest pause of the client", value: longestMs, unit: "ms", better: "less" }];
}

const end = new AbortController();
parentPort!.once("message", () => end.abort());
// The first probe loads this thread's HTTP client.
await probe(workerData as number);
const working = [watchMeanwhile, probeMeanwhile, ownPauses].map((work) =>
  work(workerData as number, end.signal),
);
parentPort!.postMessage(null);
parentPort!.postMessage((await Promise.all(working)).flat());
