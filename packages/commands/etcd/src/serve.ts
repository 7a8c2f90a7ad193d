/**
 * Runs a server as a process: configured by argv and the environment, and stopped by a signal or a
 * failure.
 */

import { exitProcess } from "@kvorum/base/exit-process";
import { extensions } from "@kvorum/features";
import { referencedTimers, unreferencedTimers } from "@kvorum/http2";
import { MemberRemoved } from "@kvorum/member";
import { isProxyDirectory } from "@kvorum/proxy/directory";
import type { RunningProxy } from "@kvorum/proxy/http";
import {
  afterRemoval,
  decideStart,
  PANIC_EXIT_CODE,
  type RunningServer,
  type ServerConfig,
  StartRefused,
  startOrReplace,
} from "@kvorum/server";
import { type Logger, ServiceManager } from "@kvorum/telemetry";
import { corruptionAdvice } from "./corruption-advice.ts";
import { startWithDiscovery } from "./discovery/start.ts";
import { SurplusMember } from "./discovery/surplus-member.ts";
import { optimizeEarly } from "./process/compilation.ts";
import { processEnvironment } from "./process/environment.ts";
import { exitAfterFailure } from "./process/failure-exit.ts";
import { collectStartGarbage } from "./process/first-collection.ts";
import { releaseFreeMemory } from "./process/free-memory.ts";
import { fitHeapToLoad } from "./process/heap-growth.ts";
import { watchMemoryPressure } from "./process/memory-pressure.ts";
import { applyNiceness } from "./process/priority.ts";
import { standardStreams } from "./process/standard-streams.ts";
import { describeStartupFailure } from "./process/startup-failure.ts";
import { shortenSlicesWhenBusy } from "./process/time-slice.ts";
import { V8Flags } from "./process/v8-flags.ts";

/**
 * The exit code of a Go program that runs as PID 1 in a container and is signalled before it
 * installs a handler.
 */
const FIRST_PROCESS_EXIT_CODE = 2;

const stopSignals = ["SIGTERM", "SIGINT"] as const;

const endEarly = (): never => exitProcess(FIRST_PROCESS_EXIT_CODE);

/** @param args - flags, without the program's name. */
export function serve(
  args: readonly string[],
  { logFileMode }: { readonly logFileMode: number },
): void {
  const decision = decideStart({
    ...processEnvironment(),
    argv: ["etcd", ...args],
    environment: process.env,
    logFileMode,
    writeStdout: standardStreams.stdout.write,
    writeStderr: standardStreams.stderr.write,
  });
  if (decision.action === "exit") process.exitCode = decision.exitCode;
  // Not awaited: `run` handles all its errors.
  else void run(decision.config, decision.log);
}

const SHORT_STARTUP_MS = 1000;

async function run(config: ServerConfig, log: Logger): Promise<void> {
  // During startup, the default action of these signals terminates the process. PID 1 ignores them
  // by default, so it needs a handler.
  if (process.pid === 1) {
    for (const signal of stopSignals) process.on(signal, endEarly);
  }
  applyNiceness(config.niceness, log);
  if (config.niceness !== 0) shortenSlicesWhenBusy(log);
  // After an uncaught exception the process state cannot be trusted, so log the error and exit.
  process.on("uncaughtException", (error) => {
    // The logger's stack trace would only show this handler.
    const errorVerbose = error instanceof Error ? (error.stack ?? "") : String(error);
    log.fatal("uncaught error", { error, errorVerbose });
    log.flush();
    exitAfterFailure(PANIC_EXIT_CODE);
  });
  if (config.proxy.mode !== "off" || (!config.inMemory && isProxyDirectory(config.dataDir))) {
    await runProxy(config, log);
    return;
  }
  const manager = new ServiceManager({
    environment: process.env,
    pid: process.pid,
    timers: unreferencedTimers,
    log,
  });
  const v8 = new V8Flags();
  // A changed flag would slow down a short startup, but a long one may be receiving a snapshot.
  unreferencedTimers.after(SHORT_STARTUP_MS, () => fitHeapToLoad(v8));
  const stopExtending = manager.extendStart();
  let server: RunningServer;
  try {
    server = await startOrReplace(extensions, config, log, () =>
      startWithDiscovery(config, log, {
        awaitingLeader: () => {
          manager.awaitingQuorum();
          collectStartGarbage();
        },
      }),
    ).finally(stopExtending);
  } catch (error) {
    if (error instanceof SurplusMember) {
      log.info("discovery: cluster is full; continuing as a proxy");
      await runProxy({ ...config, initialCluster: error.initialCluster }, log);
      return;
    }
    const isRejected = error instanceof StartRefused;
    if (error instanceof MemberRemoved) await endRemoved(config, log);
    if (!isRejected) {
      const failure = describeStartupFailure(error);
      log.fatal(failure.message, { error: failure.error, ...corruptionAdvice(error, config) });
    }
    log.flush();
    exitAfterFailure(isRejected ? error.exitCode : 1);
  }
  let isStopping = false;
  for (const signal of stopSignals) {
    process.off(signal, endEarly);
    process.on(signal, () => {
      if (isStopping) return;
      isStopping = true;
      log.info("received signal; shutting down", {
        signal: signal === "SIGTERM" ? "terminated" : "interrupt",
      });
      manager.stopping();
      void stopBySignal(server, log, signal);
    });
  }
  manager.ready();
  optimizeEarly(v8);
  releaseFreeMemory(log);
  watchMemoryPressure(v8, log);
  const error = await server.failure;
  if (error instanceof MemberRemoved) {
    await stop(server);
    await endRemoved(config, log);
  }
  log.fatal("member stopped after a fatal error", {
    error: error instanceof Error ? error : String(error),
    ...corruptionAdvice(error, config),
  });
  exitAfterFailure(1);
}

/**
 * Exits after this member was removed from the cluster. If the member were restarted with the same
 * data, it would exit again, unless an extension moves the data aside.
 */
async function endRemoved(config: ServerConfig, log: Logger): Promise<never> {
  const { dataDir, inMemory } = config;
  if (!inMemory) log.warn("data-dir used by this member must be removed", { "data-dir": dataDir });
  await afterRemoval(extensions, config, log);
  log.flush();
  exitProcess(0);
}

async function runProxy(config: ServerConfig, log: Logger): Promise<void> {
  let proxy: RunningProxy;
  try {
    const { startProxy } = await import("./proxy/run-http-proxy.ts");
    proxy = await startProxy(config, log);
  } catch (error) {
    log.fatal("failed to start proxy", { error: describeStartupFailure(error).error });
    log.flush();
    exitAfterFailure(1);
  }
  const manager = new ServiceManager({
    environment: process.env,
    pid: process.pid,
    timers: unreferencedTimers,
    log,
  });
  for (const signal of stopSignals) {
    process.off(signal, endEarly);
    process.once(signal, () => {
      log.info("received signal; shutting down", { signal });
      manager.stopping();
      void stopBySignal(proxy, log, signal);
    });
  }
  manager.ready();
}

/** Longer than the timeouts within a shutdown. */
const SHUTDOWN_KEEP_ALIVE_MS = 60_000;

/** A server's timers are unreferenced, so nothing else keeps the process alive once its sockets close. */
function stop(server: { stop(): Promise<void> }): Promise<void> {
  referencedTimers.after(SHUTDOWN_KEEP_ALIVE_MS, () => {});
  return server.stop();
}

/**
 * Shuts down gracefully, then re-raises the signal so that the exit status shows that the signal
 * killed the process.
 */
async function stopBySignal(
  server: { stop(): Promise<void> },
  log: Logger,
  signal: (typeof stopSignals)[number],
): Promise<void> {
  try {
    await stop(server);
  } catch (error) {
    log.fatal("graceful shutdown failed", {
      error: error instanceof Error ? error : String(error),
    });
    exitAfterFailure(1);
  }
  log.flush();
  // PID 1 in a container cannot be killed by its own signal.
  if (process.pid === 1) exitProcess(0);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}
