/** Preloaded into each measured process. It collects garbage, and writes heap snapshots on request. */

import { Session } from "node:inspector";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { writeHeapSnapshot } from "node:v8";
import { isMainThread } from "node:worker_threads";
import { collectGarbage } from "@kvorum/base/testing";

export const DIRECTORY_VARIABLE = "KVORUM_AGING_DIRECTORY";
export const PROBE_URL = import.meta.url;

function takeSnapshot(path: string): void {
  // Node.js 20 scans a whole script to locate each function, which makes a snapshot eight times as
  // slow. Starting the profiler indexes the lines of all scripts.
  const session = new Session();
  session.connect();
  for (const method of ["enable", "start", "stop"]) session.post(`Profiler.${method}`);
  session.disconnect();
  writeHeapSnapshot(path);
}

/** A client of `PID.sock` sends "collect" or "snapshot". The connection closes when that is done. */
export function startProbe(directory: string): void {
  const base = join(directory, `${process.pid}`);
  async function respond(socket: Socket, request: string): Promise<void> {
    await collectGarbage();
    if (request === "snapshot") takeSnapshot(`${base}.heapsnapshot`);
    socket.end();
  }
  createServer((socket) => socket.once("data", (request) => void respond(socket, `${request}`)))
    .listen(`${base}.sock`)
    .unref();
}

const inherited = process.env[DIRECTORY_VARIABLE];
if (inherited !== undefined && isMainThread) startProbe(inherited);
