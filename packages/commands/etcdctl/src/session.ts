/**
 * A command's session with the cluster. It holds the settings from flags and environment variables,
 * the clients, and the output. Settings are validated in the same order as in Go's etcdctl: first
 * the environment, then TLS and login, then the output format. The connection is opened on the
 * first call.
 */

import {
  addressText,
  Client,
  ClientError,
  type Credentials,
  cluster,
  type Endpoint,
  type FailedAttempt,
  parseEndpoint,
  type ReadTls,
  statusText,
  usesTls,
} from "@kvorum/client";
import {
  badFeature,
  type CommandCall,
  CommandError,
  callFailed,
  ExitCode,
  type FlagSet,
  logLine,
  OUTPUT_FORMATS,
  type OutputFormat,
  type Rendering,
  render,
  type Terminal,
} from "@kvorum/command-kit";
import {
  type ConnectionOptions,
  clientOptions,
  dialLimitMs,
  reachServer,
  readConnection,
} from "@kvorum/connection";

export interface Session {
  readonly terminal: Terminal;
  readonly flags: FlagSet;
  readonly format: OutputFormat;
  readonly isHex: boolean;
  /** The endpoints from `--endpoints` or from discovery. */
  readonly endpoints: readonly string[];
  /** Timeout for short-running commands. */
  readonly commandTimeoutMs: number;
  /**
   * Reads the current TLS files, which may be rotated while a command runs. Null if TLS is not
   * configured.
   */
  readonly tls: ReadTls | null;
  /**
   * Returns a logged-in client for the given endpoints, which default to the session's endpoints.
   * The session closes the client.
   */
  client(options?: { endpoints?: readonly string[]; logger?: string }): Promise<Client>;
  /**
   * Returns a client that has connected to a server within `--dial-timeout`. Intended for commands
   * that wait without a deadline after connecting.
   */
  connectedClient(options?: { logger?: string }): Promise<Client>;
  display(rendering: Rendering): void;
  close(): void;
}

/** @throws CommandError for invalid settings. */
export async function openSession(
  call: CommandCall,
  options: ConnectionOptions = {},
): Promise<Session> {
  const { flags, terminal } = call;
  const connection = await readConnection(call, options);
  const format = outputFormat(flags.string("write-out"));
  return new OpenSession({ ...connection, terminal, flags, format });
}

/** Runs `body` with a session and always closes the session afterwards. */
export async function withSession(
  call: CommandCall,
  body: (session: Session) => Promise<number>,
  options: ConnectionOptions = {},
): Promise<number> {
  const session = await openSession(call, options);
  try {
    return await body(session);
  } finally {
    session.close();
  }
}

/**
 * Runs `body` with a session and its client, and converts a failed call into an etcdctl error.
 * @param body - its `options` argument carries the timeout for short-running commands.
 */
export async function withClient(
  call: CommandCall,
  body: (session: Session, client: Client, options: { timeoutMs: number }) => Promise<void>,
): Promise<number> {
  return await withSession(call, async (session) => {
    const client = await session.client();
    try {
      await body(session, client, { timeoutMs: session.commandTimeoutMs });
      return 0;
    } catch (error) {
      throw callFailed(error);
    }
  });
}

class OpenSession implements Session {
  readonly terminal: Terminal;
  readonly flags: FlagSet;
  readonly format: OutputFormat;
  readonly isHex: boolean;
  readonly endpoints: readonly string[];
  readonly commandTimeoutMs: number;
  readonly tls: ReadTls | null;
  readonly #credentials: Credentials | null;
  readonly #clients: Client[] = [];

  constructor(options: {
    terminal: Terminal;
    flags: FlagSet;
    format: OutputFormat;
    endpoints: readonly string[];
    tls: ReadTls | null;
    credentials: Credentials | null;
  }) {
    this.terminal = options.terminal;
    this.flags = options.flags;
    this.format = options.format;
    this.endpoints = options.endpoints;
    this.isHex = options.flags.bool("hex");
    this.commandTimeoutMs = options.flags.durationMs("command-timeout");
    this.tls = options.tls;
    this.#credentials = options.credentials;
  }

  async client(options: { endpoints?: readonly string[]; logger?: string } = {}): Promise<Client> {
    return await openClient({
      terminal: this.terminal,
      flags: this.flags,
      endpoints: options.endpoints ?? this.endpoints,
      tls: this.tls,
      credentials: this.#credentials,
      logger: options.logger ?? "etcd-client",
      register: (client) => this.#clients.push(client),
    });
  }

  async connectedClient(options: { logger?: string } = {}): Promise<Client> {
    const client = await this.client(options);
    await reachServer(client, this.flags);
    return client;
  }

  display(rendering: Rendering): void {
    const bytes = render(this.format, rendering);
    if (bytes.length > 0) this.terminal.writeOut(bytes);
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/**
 * Creates a logged-in client. The client is passed to `register` before the login, so that the
 * caller can close the client if the login fails.
 */
export async function openClient(options: {
  terminal: Terminal;
  flags: FlagSet;
  endpoints: readonly string[];
  tls: ReadTls | null;
  credentials: Credentials | null;
  logger: string;
  register: (client: Client) => void;
}): Promise<Client> {
  const { terminal, flags, logger } = options;
  try {
    const isTls = usesTls(options.endpoints.map(parseEndpoint), options.tls !== null);
    const client = new Client({
      probesLiveness: true,
      ...clientOptions(options, options),
      onFailedAttempt: (failed) =>
        terminal.writeError(
          failedAttemptLine(terminal, { failed, logger, isTls, target: client.endpoints[0]! }),
        ),
    });
    options.register(client);
    await client.logIn({ timeoutMs: dialLimitMs(flags) });
    return client;
  } catch (error) {
    throw callFailed(error, ExitCode.BadConnection);
  }
}

function failedAttemptLine(
  terminal: Terminal,
  options: { failed: FailedAttempt; logger: string; isTls: boolean; target: Endpoint },
): string {
  const { failed } = options;
  const peer =
    failed.peer === null
      ? "Peer{Addr: <nil>, LocalAddr: <nil>, AuthInfo: <nil>}"
      : `Peer{Addr: '${failed.peer.address}', LocalAddr: '${failed.peer.localAddress}', AuthInfo: '${options.isTls ? "tls" : "insecure"}'}`;
  return logLine(terminal, {
    level: "warn",
    logger: options.logger,
    caller: "client/client.ts",
    message: "retrying of unary invoker failed",
    fields: {
      target: `etcd-endpoints:///${addressText(options.target)}`,
      peer,
      method: failed.path,
      attempt: failed.attempt,
      error: statusText(failed.error.status, failed.error.description),
    },
  });
}

function outputFormat(name: string): OutputFormat {
  const format = OUTPUT_FORMATS.find((candidate) => candidate === name);
  if (format === undefined) throw badFeature("unsupported output format");
  return format;
}

/**
 * Returns the client URLs of all members, ordered by member ID. Implements `--cluster`.
 *
 * @throws CommandError
 */
export async function clusterEndpoints(session: Session): Promise<readonly string[]> {
  try {
    const client = await session.client();
    const response = await client.unary(
      cluster.memberList,
      { linearizable: true },
      { timeoutMs: session.commandTimeoutMs },
    );
    return response.members.flatMap((member) => member.clientURLs);
  } catch (error) {
    if (!(error instanceof ClientError) && !(error instanceof CommandError)) throw error;
    throw new CommandError(
      ExitCode.Error,
      `failed to fetch endpoints from etcd cluster member list: ${error.message}`,
      error,
    );
  }
}
