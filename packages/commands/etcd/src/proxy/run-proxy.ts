/** `etcd gateway` and `etcd grpc-proxy` in this process. */

import { hostname } from "node:os";
import { exitProcess } from "@kvorum/base/exit-process";
import { referencedTimers, systemClock } from "@kvorum/http2";
import { createPprof } from "@kvorum/pprof/handler";
import { run, type ServeProfile } from "@kvorum/proxy";
import { NodeExchange } from "@kvorum/server";
import type { SubcommandStreams } from "../subcommand.ts";
import { jsonGateway } from "./json-gateway.ts";
import { listening } from "./listen.ts";

const PROFILES = "/debug/pprof/";
const MAX_PROFILE_BYTES = 64 << 20;

/** @param words - the subcommand's name and its arguments */
export async function runProxy(
  words: readonly string[],
  streams: SubcommandStreams,
): Promise<number> {
  const ports = { clock: systemClock, timers: referencedTimers };
  return await run(words, {
    ...ports,
    terminal: {
      writeOut: (text) => streams.stdout.write(String(text)),
      writeError: (text) => streams.stderr.write(text),
    },
    environment: process.env,
    pid: process.pid,
    hostName: hostname(),
    listen: listening(ports),
    addJsonGateway: jsonGateway(ports),
    onStop: endBySignal,
    serveProfile: profiles(),
  });
}

/** Timeout for graceful shutdown, in milliseconds. */
const STOP_LIMIT_MS = 2000;

/**
 * On SIGTERM or SIGINT, runs `work` and then re-raises the signal. If the process is PID 1 in a
 * container, re-raising has no effect, so it exits with code 0 instead.
 */
function endBySignal(work: () => Promise<void>): void {
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.once(signal, () => {
      const end = (): void => {
        if (process.pid === 1) exitProcess(0);
        process.removeAllListeners(signal);
        process.kill(process.pid, signal);
      };
      referencedTimers.after(STOP_LIMIT_MS, end);
      work().then(end, end);
    });
  }
}

function profiles(): ServeProfile {
  const serve = createPprof({ commandLine: process.argv, timers: referencedTimers });
  return (request, response) => {
    const [path = "", query = ""] = (request.url ?? "").split("?", 2);
    if (!path.startsWith(PROFILES)) return false;
    serve(new NodeExchange(request, response, MAX_PROFILE_BYTES), path, query);
    return true;
  };
}
