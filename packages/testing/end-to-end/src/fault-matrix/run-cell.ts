/** Runs one fault on several builds concurrently, so that they meet the same load on the host. */

import { fork } from "node:child_process";
import { once } from "node:events";
import { NamespaceNetwork, type ServerCommand, skipWithout } from "@kvorum/testkit";
import type { Outcomes } from "./application.ts";
import type { Cell } from "./faults.ts";
import { GO_DRIVER } from "./go-driver.ts";

/**
 * The delay between the builds' faults. A recovery is a burst of work, and simultaneous recoveries would
 * mostly measure how the builds compete for the CPU.
 */
const STAGGER_MS = 3000;

/** Returns why the matrix cannot run on this host, or false. */
export function skipMatrix(): string | false {
  return skipWithout(GO_DRIVER, "haproxy", "strace", "tc") || NamespaceNetwork.skip();
}

/** Each build gets a process, because changing the network blocks the event loop. */
export async function runCell(cell: Cell, servers: readonly ServerCommand[]): Promise<Outcomes[]> {
  const workers = servers.map((server) =>
    fork(new URL("worker/main.js", import.meta.url), [cell.name, JSON.stringify(server)], {
      execArgv: [],
      serialization: "advanced",
    }),
  );
  const exits = workers.map(async (worker, index) => {
    await once(worker, "exit");
    throw new Error(`${cell.name} did not finish on ${servers[index]!.label}`);
  });
  const nextMessages = () =>
    Promise.race([
      Promise.all(workers.map(async (worker) => (await once(worker, "message"))[0])),
      ...exits,
    ]);
  try {
    await nextMessages();
    // Go etcd recovers with the least CPU time, so it runs between the other two.
    const [tested, ...others] = workers;
    for (const [index, worker] of [...others, tested!].entries()) worker.send(index * STAGGER_MS);
    return await nextMessages();
  } finally {
    for (const worker of workers) if (worker.connected) worker.disconnect();
    await Promise.allSettled(exits);
  }
}
