/**
 * Runs a member in this process, for applications that embed etcd. It is configured with the flags
 * of the `etcd` command, which keep their meaning; environment variables are ignored.
 *
 * Signals, exit codes and the umask are left to the application.
 */

import { checkArgument, checkOptions, must, type Schema } from "@kvorum/base/options";
import { decideStart, type ServerConfig, StartRefused } from "@kvorum/server";
import type { LogSink } from "@kvorum/telemetry";
import { startWithDiscovery } from "./discovery/start.ts";
import { processEnvironment } from "./process/environment.ts";

/** Options for `startMember()`. */
export interface EmbeddedMemberOptions {
  /** Flags of `etcd` without their dashes: `{ "data-dir": "data", "snapshot-count": 10_000 }`. */
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
  /**
   * Receives each line of the member's log, without its newline. By default the log is discarded.
   * If the callback throws, the first exception is reported as a process warning.
   */
  readonly log?: (line: string) => void;
}

/** A member that runs in this process; see `startMember()`. */
export interface EmbeddedMember {
  /**
   * The URLs that clients connect to: --listen-client-urls, with port 0 replaced by the bound port.
   */
  readonly clientUrls: readonly string[];
  /** Resolves with the error if the member fails. It does not resolve after `stop()`. */
  readonly failure: Promise<unknown>;
  /** Stops the member. Resolves when all data is on disk and every socket is closed. */
  stop(): Promise<void>;
  /** Calls `stop()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

const schema: Schema = {
  options: { flags: must.object, log: must.function },
  mistakes: [
    [
      ["dataDir", "name", "port", "listenClientUrls", "listenPeerUrls", "initialCluster", "args"],
      'set it in "flags"',
    ],
  ],
};

/**
 * Starts a member in this process. Resolves once the member is serving clients, or rejects with the
 * reason why startup failed.
 */
export async function startMember(options: EmbeddedMemberOptions = {}): Promise<EmbeddedMember> {
  checkOptions("startMember()", options, schema);
  for (const [name, value] of Object.entries(options.flags ?? {})) {
    // Reject null and undefined values. Otherwise, an unset variable could create a data directory
    // named "undefined".
    checkArgument("startMember()", name, value, {
      expected: "a value",
      accepts: () => value != null,
    });
  }
  const output = new StartLog(options.log ?? (() => undefined));
  const flags = Object.entries(options.flags ?? {}).map(([name, value]) => `--${name}=${value}`);
  const decision = decideStart({
    ...processEnvironment(),
    argv: ["etcd", ...flags],
    environment: {},
    writeStdout: (text) => output.write(text),
    writeStderr: (text) => output.write(text),
    sink: output,
  });
  if (decision.action === "exit") throw new StartRefused(output.reason(), decision.exitCode);
  const { config, log } = decision;
  if (config.proxy.mode !== "off") throw new StartRefused("--proxy does not start a member");
  const server = await startWithDiscovery(config, log);
  const stop = () => server.stop();
  return {
    clientUrls: config.listenClientUrls.map((url, at) => boundUrl(url, server.clientPorts[at]!)),
    failure: server.failure,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/** Forwards log lines to the callback and records the reason for a failed startup. */
class StartLog implements LogSink {
  readonly #log: (line: string) => void;
  #first: string | null = null;
  #error: string | null = null;
  #hasWarned = false;

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  write(lines: string): void {
    for (const line of lines.split("\n")) {
      if (line === "") continue;
      this.#first ??= line;
      // Both log formats write fields as JSON.
      const error = /"error": ?("(?:[^"\\]|\\.)*")/.exec(line);
      if (error !== null) this.#error ??= JSON.parse(error[1]!) as string;
      this.#handOn(line);
    }
  }

  /** Calls the log callback, isolating the member from any exception that it throws. */
  #handOn(line: string): void {
    try {
      this.#log(line);
    } catch (error) {
      if (this.#hasWarned) return;
      this.#hasWarned = true;
      process.emitWarning(`the log callback of an etcd member threw: ${String(error)}`);
    }
  }

  reason(): string {
    return this.#error ?? this.#first ?? "these flags do not start a member";
  }

  flush(): void {}

  close(): void {}
}

function boundUrl(url: ServerConfig["listenClientUrls"][number], port: number): string {
  if (port === 0) return url.text;
  const host = url.hostname.includes(":") ? `[${url.hostname}]` : url.hostname;
  return `${url.scheme}://${host}:${port}`;
}
