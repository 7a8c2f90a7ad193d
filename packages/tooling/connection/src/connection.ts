/** Converts the connection flags and their environment variables to the options of a client. */

import {
  badArguments,
  type CommandCall,
  CommandError,
  ExitCode,
  type FlagSet,
  type Terminal,
} from "@kvorum/command-kit";
import { defaultCas, keepingLastValid, TlsInputError, watchTlsFiles } from "@kvorum/net";
import {
  type Client,
  ClientError,
  type ClientOptions,
  type ConnectorOptions,
  type Credentials,
  DEFAULT_MAX_REQUEST_BYTES,
  DEFAULT_MAX_RESPONSE_BYTES,
  parseEndpoint,
  type ReadTls,
  renewingConnector,
  usesTls,
} from "@kvorum/transport";
import { discoverEndpoints } from "./discovery.ts";
import { applyEnvironment, variableName } from "./environment.ts";

export interface ConnectionOptions {
  /** Additional environment variables that the command reads directly. */
  readonly knownVariables?: readonly string[];
  /** Skips discovery if `--endpoints` is set, for commands that report on each endpoint. */
  readonly usesRawEndpoints?: boolean;
  /** Prompts for a password on stderr. etcdctl uses stdout. */
  readonly promptsOnStderr?: boolean | undefined;
}

/** The endpoints, TLS settings and credentials that the flags and environment variables select. */
export interface Connection {
  readonly endpoints: readonly string[];
  readonly tls: ReadTls | null;
  readonly credentials: Credentials | null;
}

/** @throws CommandError for invalid settings. */
export async function readConnection(
  call: CommandCall,
  options: ConnectionOptions = {},
): Promise<Connection> {
  const { flags, terminal } = call;
  applyEnvironment(call, options.knownVariables);
  if (flags.bool("debug")) showSettings(call);
  const discovered =
    options.usesRawEndpoints === true && flags.isChanged("endpoints")
      ? null
      : await discoverEndpoints(flags, terminal);
  const tls = tlsSettings(flags, discovered?.serverName ?? "");
  const credentials = await readCredentials(terminal, {
    user: flags.string("user"),
    password: flags.string("password"),
    token: flags.string("auth-jwt-token"),
    prompt: "Password: ",
    promptsOnStderr: options.promptsOnStderr === true,
  });
  return { endpoints: discovered?.endpoints ?? flags.list("endpoints"), tls, credentials };
}

/**
 * Waits until the client is connected.
 * @throws CommandError if that takes longer than `--dial-timeout`.
 */
export async function reachServer(client: Client, flags: FlagSet): Promise<void> {
  try {
    await client.connect({ timeoutMs: dialLimitMs(flags) });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const message = `${error.message}: no server reached (${error.description})`;
    throw new CommandError(ExitCode.BadConnection, message, error);
  }
}

/** Returns the timeout for connecting and logging in, or null for no timeout. */
export function dialLimitMs(flags: FlagSet): number | null {
  const limitMs = flags.durationMs("dial-timeout");
  return limitMs > 0 ? limitMs : null;
}

/** @throws EndpointError */
export function clientOptions(
  { terminal, flags }: Pick<CommandCall, "terminal" | "flags">,
  { endpoints, tls, credentials }: Connection,
  connector: Pick<ConnectorOptions, "openChannel"> = {},
): ClientOptions {
  const maxRequestBytes = flags.counter("max-request-bytes");
  const maxResponseBytes = flags.counter("max-recv-bytes");
  const isTls = usesTls(endpoints.map(parseEndpoint), tls !== null);
  return {
    endpoints,
    connect: renewingConnector(isTls ? withSystemCas(tls, terminal.env) : null, {
      ...connector,
      dialTimeoutMs: flags.durationMs("dial-timeout"),
      keepaliveTimeMs: flags.durationMs("keepalive-time"),
      keepaliveTimeoutMs: flags.durationMs("keepalive-timeout"),
      maxResponseBytes: maxResponseBytes > 0 ? maxResponseBytes : DEFAULT_MAX_RESPONSE_BYTES,
    }),
    credentials,
    maxRequestBytes: maxRequestBytes > 0 ? maxRequestBytes : DEFAULT_MAX_REQUEST_BYTES,
  };
}

/** Falls back to the system's CAs if no CA file is configured. */
export function withSystemCas(read: ReadTls | null, env: Terminal["env"]): ReadTls {
  let systemCa: Uint8Array | null = null;
  return () => {
    const tls = read?.() ?? {};
    return tls.ca === undefined ? { ...tls, ca: (systemCa ??= defaultCas(env)) } : tls;
  };
}

function tlsSettings(flags: FlagSet, serverName: string): ReadTls | null {
  return readTlsSettings({
    files: (["cert", "key", "cacert"] as const).map((name) => {
      const path = flags.string(name);
      if (flags.isChanged(name) && path === "") {
        throw badArguments(`empty string is passed to --${name} option`);
      }
      return path;
    }) as [string, string, string],
    serverName,
    isPlain: flags.bool("insecure-transport"),
    isVerified: !flags.bool("insecure-skip-tls-verify"),
  });
}

/**
 * Returns a function that reads the TLS files named in `options`, or null if TLS is not requested.
 * The function re-reads the files on each call. If the files are temporarily unusable, for example
 * while a key pair is being replaced, it returns the last valid configuration.
 *
 * @throws CommandError if a file is missing, or if only one of certificate and key is set.
 */
export function readTlsSettings(options: {
  /** Paths of the certificate, key and CA bundle; "" if unset. */
  files: readonly [cert: string, key: string, ca: string];
  serverName: string;
  isPlain: boolean;
  isVerified: boolean;
}): ReadTls | null {
  const [cert, key, ca] = options.files;
  const hasAny = cert !== "" || key !== "" || ca !== "" || options.serverName !== "";
  if (!hasAny && options.isPlain && options.isVerified) return null;
  try {
    const read = keepingLastValid(watchTlsFiles({ certFile: cert, keyFile: key, caFile: ca }));
    return () => ({
      ...read(),
      isServerVerified: options.isVerified,
      serverName: options.serverName,
    });
  } catch (error) {
    throw error instanceof TlsInputError ? badArguments(error.message) : error;
  }
}

/** Returns the token or the name and password from `options`. Prompts for a missing password. */
export async function readCredentials(
  terminal: Terminal,
  options: {
    user: string;
    password: string;
    token: string;
    prompt: string;
    promptsOnStderr?: boolean;
  },
): Promise<Credentials | null> {
  const { user, password, token, prompt, promptsOnStderr } = options;
  if (token !== "") return { kind: "token", token };
  if (user === "") return null;
  if (password !== "") return { kind: "password", name: user, password };
  const colon = user.indexOf(":");
  if (colon >= 0) {
    const name = user.slice(0, colon);
    return passwordCredentials(name, user.slice(colon + 1));
  }
  return passwordCredentials(user, (await terminal.readSecret(prompt, promptsOnStderr)) ?? "");
}

function passwordCredentials(name: string, password: string): Credentials | null {
  return name === "" || password === "" ? null : { kind: "password", name, password };
}

function showSettings(call: CommandCall): void {
  const lines = [...call.inheritedFlags]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((flag) => `${variableName(flag)}=${call.flags.text(flag)}\n`);
  call.terminal.writeError(lines.join(""));
}
