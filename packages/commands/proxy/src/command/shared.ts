/** Helpers shared by the gateway and grpc-proxy commands. */

import { readFileSync } from "node:fs";
import { messageOf } from "@kvorum/base";
import { CommandError, type FlagSet } from "@kvorum/command-kit";
import { Logger, ServiceManager } from "@kvorum/telemetry";
import type { EndpointSource } from "../endpoints/member-endpoints.ts";
import type { ProxyProcess } from "./process-port.ts";

export function createLog(process: ProxyProcess, level: "info" | "debug"): Logger {
  const { terminal, clock } = process;
  const sink = {
    write: (text: string) => terminal.writeError(text),
    flush(): void {},
    close(): void {},
  };
  return Logger.create({ level, format: "json", sinks: [sink], clock });
}

/** @throws CommandError */
export function readFile(path: string): Uint8Array {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new CommandError(1, messageOf(error), error);
  }
}

/** @param caFlag - the flag that names the CA file for members discovered through DNS */
export function sourceOf(flags: FlagSet, caFlag: string): EndpointSource {
  const ca = flags.string(caFlag);
  return {
    endpoints: flags.list("endpoints").map((endpoint) => endpoint.trim()),
    srvDomain: flags.string("discovery-srv"),
    srvName: flags.string("discovery-srv-name"),
    isDiscoveryInsecure: flags.bool("insecure-discovery"),
    discoveryCa: ca === "" ? null : readFile(ca),
  };
}

/** Parses `host:port`. Returns null if the address is invalid. */
export function splitAddress(address: string): { host: string; port: number } | null {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):(\d+)$/.exec(address);
  if (match === null || Number(match[3]) > 65_535) return null;
  return { host: match[1] ?? match[2] ?? "", port: Number(match[3]) };
}

export function notifyReady(process: ProxyProcess, log: Logger): void {
  const { environment, pid, timers } = process;
  new ServiceManager({ environment, pid, timers, log }).ready();
}

const REASONS: { readonly [code: string]: string } = {
  EADDRINUSE: "bind: address already in use",
  EADDRNOTAVAIL: "bind: cannot assign requested address",
  EACCES: "bind: permission denied",
};

/** Converts a listen error to a CommandError with Go's error message. */
export function listenFailure(address: string, error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  const code = error instanceof Error ? ((error as NodeJS.ErrnoException).code ?? "") : "";
  const reason = REASONS[code];
  const text = messageOf(error);
  return new CommandError(
    1,
    reason === undefined ? text : `listen tcp ${address}: ${reason}`,
    error,
  );
}

/** Never settles, because a proxy serves until a signal terminates the process. */
export const forEver = (): Promise<never> => new Promise(() => {});
