/** Nodes without a kubelet. They renew their leases, report their pods as running, and delete them. */

import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { ApiError, type ApiServer, type Method } from "./api-server.ts";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
const RENEWAL_INTERVAL_MS = 10_000;
const POD_WORKERS = 4;
const RETRY_DELAY_MS = 1000;

interface Pod {
  readonly metadata: { name: string; namespace: string; uid: string; deletionTimestamp?: string };
  readonly spec: { readonly containers: readonly { name: string; image: string }[] };
}

const now = (): string => new Date().toISOString().replace(/\.\d+/, "");

export class SimulatedNodes {
  readonly #api: ApiServer;
  readonly #stopping = new AbortController();
  readonly #tasks: Promise<unknown>[] = [];
  /** The first unexpected error of a node. */
  failure: unknown = null;

  constructor(api: ApiServer) {
    this.#api = api;
    setMaxListeners(0, this.#stopping.signal);
  }

  async add(count: number): Promise<void> {
    const size = { cpu: "32", memory: "128Gi", pods: "110" };
    for (let index = 0; index < count; index++) {
      const name = `node-${index}`;
      const times = { lastHeartbeatTime: now(), lastTransitionTime: now() };
      const conditions = [{ type: "Ready", status: "True", reason: "KubeletReady", ...times }];
      await this.#send("POST", "/api/v1/nodes", {
        metadata: { name, labels: { "kubernetes.io/hostname": name } },
        status: { capacity: size, allocatable: size, conditions },
      });
      void this.#start(this.#renewLease(name, (index / count) * RENEWAL_INTERVAL_MS));
    }
    void this.#start(this.#runPods());
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#tasks);
  }

  #start(task: Promise<unknown>): Promise<unknown> {
    const settled = task.catch((error: unknown) => {
      if (!this.#stopping.signal.aborted) this.failure ??= error;
    });
    this.#tasks.push(settled);
    return settled;
  }

  async #renewLease(name: string, delayMs: number): Promise<void> {
    let metadata: object | undefined;
    for (await this.#sleep(delayMs); ; await this.#sleep(RENEWAL_INTERVAL_MS)) {
      const renewTime = new Date().toISOString().replace("Z", "000Z");
      const spec = { holderIdentity: name, leaseDurationSeconds: 40, renewTime };
      const path = `${LEASES}/${name}`;
      const lease =
        (await this.#send("PUT", path, { metadata: metadata ?? { name }, spec })) ??
        (await this.#send("GET", path));
      metadata = lease?.metadata;
    }
  }

  async #runPods(): Promise<void> {
    const seen = new Set<string>();
    const workers: Promise<unknown>[] = Array(POD_WORKERS).fill(Promise.resolve());
    for (; ; await this.#sleep(RETRY_DELAY_MS)) {
      try {
        const events = await this.#api.open(
          "GET",
          "/api/v1/pods?watch=1&fieldSelector=spec.nodeName!%3D",
        );
        for await (const line of createInterface({
          input: events,
          signal: this.#stopping.signal,
        })) {
          const { type, object: pod } = JSON.parse(line) as { type: string; object: Pod };
          if (type !== "ADDED" && type !== "MODIFIED") continue;
          const step = `${pod.metadata.uid} ${"deletionTimestamp" in pod.metadata}`;
          if (seen.has(step)) continue;
          const number = seen.add(step).size;
          const worker = number % POD_WORKERS;
          workers[worker] = this.#start(workers[worker]!.then(() => this.#runPod(pod, number)));
        }
      } catch (error) {
        // A restart of the API server can cut an event short.
        if (!isTransient(error) && !(error instanceof SyntaxError)) throw error;
      }
    }
  }

  async #runPod({ metadata, spec }: Pod, number: number): Promise<void> {
    const { name, namespace, uid } = metadata;
    const base = `/api/v1/namespaces/${namespace}`;
    if (metadata.deletionTimestamp !== undefined) {
      await this.#send("DELETE", `${base}/pods/${name}`, { gracePeriodSeconds: 0 });
      return;
    }
    const podIP = `10.244.${Math.floor(number / 250) % 250}.${(number % 250) + 1}`;
    const digest = createHash("sha256").update(uid).digest("hex");
    const status = {
      phase: "Running",
      podIP,
      podIPs: [{ ip: podIP }],
      startTime: now(),
      conditions: ["Initialized", "ContainersReady", "Ready"].map((type) => ({
        type,
        status: "True",
        lastTransitionTime: now(),
      })),
      containerStatuses: spec.containers.map((container) => ({
        name: container.name,
        image: container.image,
        imageID: `sha256:${digest}`,
        containerID: `containerd://${digest}`,
        ready: true,
        started: true,
        restartCount: 0,
        state: { running: { startedAt: now() } },
      })),
    };
    await this.#send("PATCH", `${base}/pods/${name}/status`, { status });
    await this.#send("POST", `${base}/events`, {
      metadata: { generateName: `${name}.` },
      reason: "Started",
      type: "Normal",
      message: "Started the container",
      involvedObject: { kind: "Pod", namespace, name, uid },
    });
  }

  /** Retries while the API server is unavailable. Returns null if the object has changed or is deleted. */
  async #send(method: Method, path: string, body?: object): Promise<{ metadata: object } | null> {
    for (; ; await this.#sleep(RETRY_DELAY_MS)) {
      this.#stopping.signal.throwIfAborted();
      try {
        return await this.#api.call(method, path, body);
      } catch (error) {
        if (error instanceof ApiError && [403, 404, 409, 422].includes(error.status)) return null;
        if (!isTransient(error)) throw error;
      }
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(delayMs, undefined, { signal: this.#stopping.signal });
  }
}

function isTransient(error: unknown): boolean {
  if (error instanceof ApiError) return error.status >= 500 || error.status === 429;
  return /^E(CONN|PIPE)/.test((error as NodeJS.ErrnoException).code ?? "");
}
