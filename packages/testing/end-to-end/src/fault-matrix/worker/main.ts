/**
 * Runs one cell on one build, for run-cells.ts. It sends a message when it is ready, receives a
 * start delay, and then sends the outcomes or an error. It cleans up and exits when the parent disconnects.
 */

import { once } from "node:events";
import { messageOf, pause } from "@kvorum/testkit";
import { deploy } from "../deployment.ts";
import { CELLS } from "../faults.ts";
import { measure } from "../measure.ts";

const [name, server] = process.argv.slice(2);
const cell = CELLS.find((one) => one.name === name)!;
const cleanups: (() => unknown)[] = [];

async function run(): Promise<void> {
  const deployment = await deploy(JSON.parse(server!), cell, (cleanup) => cleanups.push(cleanup));
  process.send!("ready");
  const [delayMs] = await once(process, "message");
  await pause(delayMs);
  process.send!(await measure(cell, deployment));
}

// Ctrl-C stops the parent, and this process then cleans up.
process.on("SIGINT", () => {});
const disconnected = once(process, "disconnect");
run().catch((error) => {
  if (process.connected) process.send!(new Error(messageOf(error)));
});
await disconnected;
for (const cleanup of cleanups.reverse()) await cleanup();
process.exit();
