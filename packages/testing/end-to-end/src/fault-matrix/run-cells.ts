/** Runs several cells, or one cell on several builds, concurrently. */

import { fork } from "node:child_process";
import { once } from "node:events";
import { NamespaceNetwork, type ServerCommand, skipWithout } from "@kvorum/testkit";
import type { Outcomes } from "./application.ts";
import type { Cell } from "./faults.ts";
import { GO_DRIVER } from "./go-driver.ts";

/**
 * The delay between the runs' faults. A recovery is a burst of work, and simultaneous recoveries would
 * mostly measure how the clusters compete for the CPU.
 */
const STAGGER_MS = 3000;

/** Returns why the matrix cannot run on this host, or false. */
export function skipMatrix(): string | false {
  return skipWithout(GO_DRIVER, "haproxy", "strace", "tc") || NamespaceNetwork.skip();
}

export interface Run {
  readonly cell: Cell;
  readonly server: ServerCommand;
}

/** An error is a safety violation, a client that did not recover, or a failure of the harness. */
export type RunResult = Outcomes | Error;

/** No fault starts until every cluster is ready, because a startup uses all available CPU time. */
export async function runCells(runs: readonly Run[]): Promise<RunResult[]> {
  const workers = runs.map(startWorker);
  try {
    const startups = await Promise.all(workers.map(({ nextMessage }) => nextMessage<"ready">()));
    return await Promise.all(
      workers.map(async ({ child, nextMessage }, index) => {
        const startup = startups[index];
        if (startup instanceof Error) return startup;
        if (child.connected) child.send(index * STAGGER_MS);
        return nextMessage<Outcomes>();
      }),
    );
  } finally {
    for (const { child } of workers) if (child.connected) child.disconnect();
    await Promise.all(workers.map(({ exited }) => exited));
  }
}

/** Each run gets a process, because changing the network blocks the event loop. */
function startWorker({ cell, server }: Run) {
  const args = [cell.name, JSON.stringify(server)];
  const child = fork(new URL("worker/main.ts", import.meta.url), args, {
    execArgv: [],
    serialization: "advanced",
  });
  const exited = once(child, "exit").then(() => new Error("the worker process exited"));
  const nextMessage = <Message>(): Promise<Message | Error> =>
    Promise.race([once(child, "message").then(([message]) => message), exited]);
  return { child, exited, nextMessage };
}
