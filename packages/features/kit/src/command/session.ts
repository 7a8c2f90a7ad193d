/** The environment of one command: its clients, output, progress line and interruption. */

import {
  arity,
  badArguments,
  type CommandCall,
  CommandError,
  callFailed,
  ExitCode,
  type FlagSet,
  Progress,
  pathName,
  type Run,
  type Terminal,
} from "@kvorum/command-kit";
import {
  type Connection,
  clientOptions,
  dialLimitMs,
  reachServer,
  readConnection,
  withSystemCas,
} from "@kvorum/connection";
import { Etcd } from "@kvorum/library";
import type { Client } from "@kvorum/transport";
import { FORMATS, type Format } from "./flags.ts";
import { type Block, blocksText, jsonText, printable } from "./output.ts";
import { RetryingClient } from "./retrying-client.ts";

export interface SessionOptions {
  /**
   * Keeps the clients open after SIGINT or SIGTERM, so that the command can clean up when `signal`
   * is aborted. By default they are closed, which cancels all calls.
   */
  readonly handlesInterrupt?: boolean;
  /** Treats SIGHUP and SIGQUIT as interruptions too. */
  readonly handlesHangupAndQuit?: boolean;
  /** Keeps the password prompt out of output that users redirect to a file. */
  readonly promptsOnStderr?: boolean;
}

/**
 * Returns the `run` function of a command. The body returns an exit code, or nothing for success.
 * A CommandError or a failed call is printed as `Error: ...`; any other exception is a bug.
 */
export function defineRun(
  body: (session: Session) => Promise<number | undefined> | Promise<void>,
  options: SessionOptions = {},
): Run {
  return async (call) => {
    checkRequiredArguments(call);
    const interruption = new AbortController();
    const session = new Session(call, interruption.signal, options);
    const interrupt = () => {
      // A second SIGINT or SIGTERM terminates the process.
      release();
      interruption.abort();
      if (options.handlesInterrupt !== true) session.close();
    };
    const release = call.terminal.onInterrupt(interrupt);
    // These handlers stay installed, because both the shell and the kernel may send SIGHUP.
    const otherReleases = options.handlesHangupAndQuit
      ? [call.terminal.onHangup(interrupt), call.terminal.onQuit(interrupt)]
      : [];
    try {
      return (await body(session)) ?? ExitCode.Success;
    } catch (error) {
      if (interruption.signal.aborted && isCancellation(error)) {
        throw new CommandError(ExitCode.Interrupted, "interrupted");
      }
      const { exitCode, message } = callFailed(error);
      throw new CommandError(exitCode, message.split("\n").map(printable).join("\n"), error);
    } finally {
      release();
      for (const releaseOther of otherReleases) releaseOther();
      session.close();
    }
  };
}

function isCancellation(error: unknown): boolean {
  const cause = error instanceof CommandError ? error.cause : error;
  return cause instanceof Error && (cause.name === "AbortError" || cause.name === "ClientError");
}

function checkRequiredArguments({ args, path }: CommandCall): void {
  const { positionals } = path.at(-1)!;
  if (args.length >= arity(positionals).min) return;
  throw badArguments(`missing argument\nUsage: ${pathName(path)} ${positionals} [flags]`);
}

export class Session {
  readonly args: readonly string[];
  readonly flags: FlagSet;
  readonly terminal: Terminal;
  readonly format: Format;
  /** Aborted by the first SIGINT or SIGTERM. */
  readonly signal: AbortSignal;
  /**
   * A progress line that is shown if stderr is a terminal. It is erased before any other output.
   */
  readonly progress: Progress;
  readonly #call: CommandCall;
  readonly #options: SessionOptions;
  readonly #clients: Client[] = [];
  #connection: Promise<Connection> | undefined;

  constructor(call: CommandCall, signal: AbortSignal, options: SessionOptions = {}) {
    this.args = call.args;
    this.flags = call.flags;
    this.terminal = call.terminal;
    this.format = outputFormat(call);
    this.signal = signal;
    this.progress = new Progress(call.terminal, this.format);
    this.#call = call;
    this.#options = options;
  }

  /**
   * Returns the connection settings. The first call applies the ETCDCTL_* variables, reads the TLS
   * files and prompts for a password.
   */
  connection(): Promise<Connection> {
    this.#connection ??= readConnection(this.#call, {
      knownVariables: ["ETCDCTL_HEX"],
      promptsOnStderr: this.#options.promptsOnStderr,
    });
    return this.#connection;
  }

  /** Returns the TLS settings for HTTP requests to the endpoints. */
  async httpTls(): Promise<ReturnType<typeof withSystemCas>> {
    return withSystemCas((await this.connection()).tls, this.terminal.env);
  }

  /**
   * Returns a client that is connected and authenticated. Its calls time out after
   * `--command-timeout`. The session closes it.
   *
   * @throws CommandError if no endpoint can be reached within `--dial-timeout`.
   */
  async etcd(overrides: Partial<Connection> = {}): Promise<Etcd> {
    const etcd = await this.lazyEtcd(overrides);
    await reachServer(etcd.client, this.flags);
    await etcd.client.logIn({ timeoutMs: dialLimitMs(this.flags) });
    return etcd;
  }

  /**
   * Like `etcd()`, but connects on the first call. For commands that must keep running while the
   * cluster is unavailable.
   */
  async lazyEtcd(overrides: Partial<Connection> = {}): Promise<Etcd> {
    const connection = { ...(await this.connection()), ...overrides };
    const timeoutMs = this.flags.durationMs("command-timeout");
    const client = new RetryingClient({
      ...clientOptions(this.#call, connection),
      callTimeoutMs: timeoutMs > 0 ? timeoutMs : null,
      probesLiveness: true,
    });
    client.onLimited = () => this.note("The member reports too many requests; waiting.");
    this.#clients.push(client);
    return new Etcd(client);
  }

  /** Prints `json` for `-w json`, and otherwise the lines and tables. User text is escaped. */
  print(json: unknown, blocks: readonly Block[]): void {
    this.progress.end();
    this.terminal.writeOut(
      this.format === "json" ? jsonText(json) : blocksText(blocks, this.format === "table"),
    );
  }

  /** Prints one escaped line to stderr, regardless of the output format. */
  note(line: string): void {
    this.progress.end();
    this.terminal.writeError(`${printable(line)}\n`);
  }

  close(): void {
    this.progress.end();
    for (const client of this.#clients.splice(0)) client.close();
  }
}

/**
 * Returns the output format. The environment variable is ignored if it names a format that only
 * etcdctl supports.
 */
function outputFormat({ flags, terminal }: CommandCall): Format {
  const isExplicit = flags.isChanged("write-out");
  const name = isExplicit ? flags.string("write-out") : terminal.env["ETCDCTL_WRITE_OUT"];
  const format = FORMATS.find((candidate) => candidate === name);
  if (format !== undefined || !isExplicit) return format ?? "simple";
  throw badArguments(`--write-out must be one of ${FORMATS.join(", ")}`);
}
