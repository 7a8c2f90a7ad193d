/** Preloaded into each measured process. It collects garbage, and writes heap snapshots on request. */

import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { writeHeapSnapshot } from "node:v8";
import { isMainThread } from "node:worker_threads";
import { collectGarbage } from "@kvorum/base/testing";

export const DIRECTORY_VARIABLE = "KVORUM_AGING_DIRECTORY";
export const PROBE_URL = import.meta.url;

/** A client of `PID.sock` sends "collect" or "snapshot". The connection closes when that is done. */
export function startProbe(directory: string): void {
  const base = join(directory, `${process.pid}`);
  async function respond(socket: Socket, request: string): Promise<void> {
    await collectGarbage();
    if (request === "snapshot") writeHeapSnapshot(`${base}.heapsnapshot`);
    socket.end();
  }
  createServer((socket) => socket.once("data", (request) => void respond(socket, `${request}`)))
    .listen(`${base}.sock`)
    .unref();
}

const inherited = process.env[DIRECTORY_VARIABLE];
if (inherited !== undefined && isMainThread) startProbe(inherited);
