/**
 * A command's session with the cluster. It holds the settings from flags and environment variables,
 * the clients, and the output. Settings are validated in the same order as in Go's etcdctl: first
 * the environment, then TLS and login, then the output format. The connection is opened on the
 * first call.
 */

import {
  type CommandCall,
  callFailed,
  ExitCode,
  type FlagSet,
  logLine,
  type OutputFormat,
  type Rendering,
  render,
  selectedFormat,
  type Terminal,
} from "@kvorum/command-kit";
import {
  type Connection,
  type ConnectionOptions,
  clientOptions,
  dialLimitMs,
  reachServer,
  readConnection,
} from "@kvorum/connection";
import {
  addressText,
  Client,
  type Endpoint,
  type FailedAttempt,
  parseEndpoint,
  type ReadTls,
  statusText,
  usesTls,
  withProxyFallback,
} from "@kvorum/transport";

export class Session {
  readonly terminal: Terminal;
  readonly flags: FlagSet;
  readonly format: OutputFormat;
  readonly isHex: boolean;
  /** The endpoints from `--endpoints` or from discovery. */
  readonly endpoints: readonly string[];
  /** Timeout for short-running commands. */
  readonly commandTimeoutMs: number;
  /**
   * Timeout for the commands that Go's etcdctl never times out. Null unless the user has set one,
   * because setup scripts rely on these commands to wait for the cluster.
   */
  readonly explicitTimeoutMs: number | null;
  /**
   * Reads the current TLS files, which may be rotated while a command runs. Null if TLS is not
   * configured.
   */
  readonly tls: ReadTls | null;
  readonly #connection: Connection;
  readonly #openChannel: ReturnType<typeof withProxyFallback>;
  readonly #clients: Client[] = [];

  /** @throws CommandError for an unknown output format. */
  constructor({ terminal, flags }: CommandCall, connection: Connection) {
    this.terminal = terminal;
    this.flags = flags;
    this.format = selectedFormat(flags);
    this.isHex = flags.bool("hex");
    this.endpoints = connection.endpoints;
    this.commandTimeoutMs = flags.durationMs("command-timeout");
    this.explicitTimeoutMs =
      flags.isChanged("command-timeout") && this.commandTimeoutMs > 0
        ? this.commandTimeoutMs
        : null;
    this.tls = connection.tls;
    this.#connection = connection;
    this.#openChannel = withProxyFallback(
      terminal.env,
      (message) => terminal.writeError(`Warning: ${message}; connecting directly\n`),
      this.commandTimeoutMs,
    );
  }

  /**
   * Returns a logged-in client. The endpoints, TLS settings and credentials default to the
   * session's. The session closes the client.
   */
  async client(
    options: Partial<Connection> & { logger?: string; callTimeoutMs?: number | null } = {},
  ): Promise<Client> {
    const { terminal, flags } = this;
    const {
      logger = "etcd-client",
      callTimeoutMs = null,
      ...connection
    } = { ...this.#connection, ...options };
    try {
      const isTls = usesTls(connection.endpoints.map(parseEndpoint), connection.tls !== null);
      const client = new Client({
        probesLiveness: true,
        callTimeoutMs,
        ...clientOptions(this, connection, { openChannel: this.#openChannel }),
        onFailedAttempt: (failed) =>
          terminal.writeError(
            failedAttemptLine(terminal, { failed, logger, isTls, target: client.endpoints[0]! }),
          ),
      });
      this.#clients.push(client);
      await client.logIn({ timeoutMs: dialLimitMs(flags) });
      return client;
    } catch (error) {
      throw callFailed(error, ExitCode.BadConnection);
    }
  }

  /**
   * Returns a client that has connected to a server within `--dial-timeout`. Intended for commands
   * that wait without a deadline after connecting.
   */
  async connectedClient(options: { logger?: string } = {}): Promise<Client> {
    const client = await this.client(options);
    await reachServer(client, this.flags);
    return client;
  }

  display(rendering: Rendering): void {
    render(this.format, rendering, (bytes) => this.terminal.writeOut(bytes));
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/**
 * Runs `body` with a session and always closes the session afterwards.
 * @throws CommandError for invalid settings or a failed call.
 */
export async function withSession(
  call: CommandCall,
  body: (session: Session) => Promise<number>,
  options: ConnectionOptions = {},
): Promise<number> {
  const session = new Session(call, await readConnection(call, options));
  try {
    return await body(session);
  } catch (error) {
    throw callFailed(error);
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
    const client = await session.client({ callTimeoutMs: session.explicitTimeoutMs });
    await body(session, client, { timeoutMs: session.commandTimeoutMs });
    return 0;
  });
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
