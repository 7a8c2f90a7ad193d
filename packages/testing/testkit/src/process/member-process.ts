/**
 * Runs one member as a child process on free ports in a dedicated directory. Readiness is detected
 * by polling /health. The member can be stopped with SIGTERM or SIGKILL and restarted on the same
 * data. Startup errors include the member's output. The output is written to a file next to the
 * data rather than to a pipe, so that a busy harness never blocks the member's logging.
 *
 * Signals are sent only to the spawned process, through its handle. All running children are killed
 * when this process exits, so that a failed test does not leak processes.
 */

import { mkdirSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { freePorts, HANG_LIMIT_MS } from "@kvorum/base/testing";
import { describeExit, type ExitState, ServerChild, StartError } from "./server-child.ts";
import type { ServerCommand } from "./server-command.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";

export { type ExitState, StartError } from "./server-child.ts";

export interface MemberOptions {
  readonly command: ServerCommand;
  /** Member name; default "m1". */
  readonly name?: string;
  /** Extra flags, appended to those that the harness sets (name, data directory, URLs, cluster). */
  readonly flags?: readonly string[];
  /** Additional client URLs. The primary one is always plain HTTP. */
  readonly furtherClientUrls?: readonly string[];
  /** Defaults to a free port. */
  readonly clientPort?: number;
  /** A data directory that the caller owns. Defaults to a new one, which `dispose` removes. */
  readonly dataDirectory?: string;
  /** Parent of the new data directory. Defaults to the system's temporary directory. */
  readonly parentDirectory?: string | null;
  /** How long to wait for /health to report true after a start. Defaults to HANG_LIMIT_MS. */
  readonly startTimeoutMs?: number;
}

const HEALTH_POLL_MS = 10;
/**
 * Poll interval as a fraction of the time since the process was spawned. The interval grows so that
 * polling does not take CPU time away from a member that starts slowly.
 */
const HEALTH_POLL_SHARE = 0.02;

export class MemberProcess {
  readonly command: ServerCommand;
  readonly name: string;
  readonly dataDirectory: string;
  /** Changes apply at the next start. */
  flags: readonly string[];
  readonly #furtherClientUrls: readonly string[];
  readonly #startTimeoutMs: number;
  readonly #directory: TemporaryDirectory;
  #clientPort = 0;
  #peerPort = 0;
  readonly #child: ServerChild;
  #lastStartMs = 0;

  private constructor(options: MemberOptions) {
    this.command = options.command;
    this.name = options.name ?? "m1";
    this.flags = options.flags ?? [];
    this.#startTimeoutMs = options.startTimeoutMs ?? HANG_LIMIT_MS;
    this.#furtherClientUrls = options.furtherClientUrls ?? [];
    this.#directory = TemporaryDirectory.create({
      name: `member-${this.command.label}`,
      parent: options.parentDirectory ?? null,
    });
    this.dataDirectory = options.dataDirectory ?? join(this.#directory.path, "data");
    mkdirSync(this.dataDirectory, { mode: 0o700, recursive: true });
    this.#child = new ServerChild(join(this.#directory.path, "output.log"));
  }

  /** Creates a member with an empty data directory and free ports, without starting it. */
  static async prepare(options: MemberOptions): Promise<MemberProcess> {
    const member = new MemberProcess(options);
    const [clientPort, peerPort] = await freePorts(2);
    member.#clientPort = options.clientPort ?? clientPort!;
    member.#peerPort = peerPort!;
    return member;
  }

  /** Starts a single-member cluster and waits until it is healthy. */
  static async start(options: MemberOptions): Promise<MemberProcess> {
    for (let attempt = 0; ; attempt++) {
      const member = await MemberProcess.prepare(options);
      try {
        await member.start();
        return member;
      } catch (error) {
        await member.dispose();
        // Another process may have taken the port before the member could bind it.
        const portTaken =
          error instanceof StartError && /address already in use/i.test(error.output);
        if (!portTaken || attempt === 3) throw error;
      }
    }
  }

  get clientPort(): number {
    return this.#clientPort;
  }

  /** The client address, as `host:port`. */
  get endpoint(): string {
    return `127.0.0.1:${this.#clientPort}`;
  }

  get clientUrl(): string {
    return `http://127.0.0.1:${this.#clientPort}`;
  }

  get peerUrl(): string {
    return `http://127.0.0.1:${this.#peerPort}`;
  }

  /** The process ID, or null if the member is not running. */
  get pid(): number | null {
    return this.#child.pid;
  }

  /** Combined stdout and stderr since the last start. */
  get output(): string {
    return this.#child.output;
  }

  /** Duration of the last start, from spawn to the first healthy response. */
  get lastStartMs(): number {
    return this.#lastStartMs;
  }

  /** The command line used to start the member. */
  get argv(): readonly string[] {
    const { peerUrl } = this;
    const clientUrls = [this.clientUrl, ...this.#furtherClientUrls].join(",");
    return [
      ...this.command.argv,
      "--name",
      this.name,
      "--data-dir",
      this.dataDirectory,
      "--listen-client-urls",
      clientUrls,
      "--advertise-client-urls",
      clientUrls,
      "--listen-peer-urls",
      peerUrl,
      "--initial-advertise-peer-urls",
      peerUrl,
      "--initial-cluster",
      `${this.name}=${peerUrl}`,
      "--initial-cluster-token",
      "kvorum-test",
      "--logger",
      "zap",
      ...this.flags,
    ];
  }

  /**
   * Starts the process and waits until it is healthy.
   * @throws StartError if the process exits first, or on timeout (in which case it is killed).
   */
  async start(): Promise<void> {
    const startedAtMs = performance.now();
    this.#child.start(this.argv);
    const deadlineMs = startedAtMs + this.#startTimeoutMs;
    for (;;) {
      const { exit } = this.#child;
      if (exit !== null) {
        throw new StartError(`${this.command.label} ended with ${describeExit(exit)}`, {
          exit,
          output: this.output,
        });
      }
      const port = this.#clientPort;
      if ((await isListening(port)) && (await isHealthy(port))) break;
      const nowMs = performance.now();
      if (nowMs > deadlineMs) {
        await this.kill();
        throw new StartError(`${this.command.label} not healthy in ${this.#startTimeoutMs} ms`, {
          exit: null,
          output: this.output,
        });
      }
      await delay(Math.max(HEALTH_POLL_MS, (nowMs - startedAtMs) * HEALTH_POLL_SHARE));
    }
    this.#lastStartMs = performance.now() - startedAtMs;
  }

  /** Sends SIGTERM, then SIGKILL if the process is still running after `graceMs`. */
  stop(graceMs = 15_000): Promise<ExitState> {
    return this.#child.stop(graceMs);
  }

  /** Sends SIGKILL and resolves when the process has exited. */
  kill(): Promise<ExitState> {
    return this.#child.kill();
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }

  /** Resolves when the process exits, normally or by a signal. */
  get exited(): Promise<ExitState> {
    return this.#child.exited;
  }

  /** Kills the process and removes the directory. */
  async dispose(): Promise<void> {
    await this.kill();
    this.#directory.remove();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.dispose();
  }
}

/** Whether the port accepts connections. Much cheaper than a failed /health request. */
function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}

/** Whether /health on `port` returns {"health":"true"}. */
export function isHealthy(port: number, timeoutMs = 1000): Promise<boolean> {
  return new Promise((resolve) => {
    const request = httpRequest(
      { host: "127.0.0.1", port, path: "/health", timeout: timeoutMs, agent: false },
      (response) => {
        let text = "";
        response.setEncoding("utf8");
        response.on("data", (chunk: string) => {
          text += chunk;
        });
        response.on("end", () => resolve(response.statusCode === 200 && /"true"/.test(text)));
        response.on("error", () => resolve(false));
      },
    );
    request.on("timeout", () => request.destroy());
    request.on("error", () => resolve(false));
    request.end();
  });
}

function delay(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}
