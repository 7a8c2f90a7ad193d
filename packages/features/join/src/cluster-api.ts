/** Calls the Cluster API at the `--join` URLs, with the `--join-*` credentials. */

import { readFileSync } from "node:fs";
import { decodeTextFile } from "@kvorum/base";
import { fetchMetrics, type MetricsReading } from "@kvorum/feature-kit";
import { defaultCas, type TlsSettings, watchTlsFiles } from "@kvorum/net";
import type { etcdserverpb, Init } from "@kvorum/proto";
import type { ExtensionSettings } from "@kvorum/server/extension";
import {
  type Channel,
  Client,
  ClientError,
  type ClientErrorCode,
  type Connect,
  type Credentials,
  grpcConnector,
  type Method,
  maintenance,
  parseEndpoint,
  renewingConnector,
} from "@kvorum/transport";
import type { Flags } from "./flags.ts";
import { JoinError, TransientError } from "./join-error.ts";
import { CALL_TIMEOUT_MS, DIAL_TIMEOUT_MS } from "./limits.ts";

type Values = ExtensionSettings<Flags>["flags"];

const NEEDS_ROOT =
  "set --join-user and --join-password-file, or --join-cert, for a user with the root role";

/** Errors that retrying cannot fix, each with advice for the operator. */
const PERMANENT: ReadonlyMap<ClientErrorCode, string> = new Map([
  ["AuthFailed", "check --join-user and --join-password-file"],
  ["UserEmpty", NEEDS_ROOT],
  ["UserNotFound", NEEDS_ROOT],
  ["PermissionDenied", NEEDS_ROOT],
  ["MemberBadURLs", "check --initial-advertise-peer-urls"],
]);

export function isSecure(url: string): boolean {
  return /^(https|unixs):/.test(url);
}

export class ClusterApi implements Disposable {
  readonly #connectPlain = grpcConnector({ tls: null, dialTimeoutMs: DIAL_TIMEOUT_MS });
  readonly #connectTls: Connect;
  readonly #readTls: () => TlsSettings;
  readonly #credentials: Credentials | null;
  /** The URLs to try, starting with the URL that responded most recently. */
  #urls: readonly string[];
  readonly #connections = new Map<string, { client: Client; channel: Channel }>();
  #isClosed = false;

  /** @throws Error if a credential file is unusable. */
  constructor(flags: Values) {
    const caFile = flags["join-cacert"];
    const read = watchTlsFiles({
      caFile,
      certFile: flags["join-cert"],
      keyFile: flags["join-key"],
    });
    const readTls = () => ({
      ...(caFile === "" ? { ca: defaultCas(process.env) } : {}),
      ...read(),
    });
    this.#readTls = readTls;
    this.#connectTls = renewingConnector(readTls, { dialTimeoutMs: DIAL_TIMEOUT_MS });
    this.#credentials = readCredentials(flags);
    this.#urls = flags.join.map(({ text }) => text);
  }

  /**
   * Tries each URL once, until a call succeeds. The request may reach the cluster more than once,
   * so use this method only if the cluster rejects duplicates of the request.
   *
   * @param preferredUrls - tried before the `--join` URLs.
   * @throws JoinError, or TransientError with the failure of each URL.
   */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    preferredUrls: readonly string[] = [],
  ): Promise<Response> {
    const failures: string[] = [];
    for (const url of new Set([...preferredUrls, ...this.#urls])) {
      try {
        const response = await (await this.#clientOf(url)).unary(method, request);
        if (this.#urls.includes(url)) this.#urls = [...new Set([url, ...this.#urls])];
        return response;
      } catch (error) {
        failures.push(`${url}: ${transientReason(error)}`);
      }
    }
    throw new TransientError(failures.sort().join("; "));
  }

  /** The `--join` URLs. */
  get urls(): readonly string[] {
    return this.#urls;
  }

  /** Returns the status at one URL, or null if that fails. @throws JoinError */
  async status(url: string): Promise<etcdserverpb.StatusResponse | null> {
    try {
      return await (await this.#clientOf(url)).unary(maintenance.status, {});
    } catch (error) {
      transientReason(error);
      return null;
    }
  }

  /** Reads the metrics at a client URL. The request carries no password or token. @throws Error */
  metrics(url: string): Promise<MetricsReading> {
    return fetchMetrics(url, { tls: this.#readTls, timeoutMs: DIAL_TIMEOUT_MS });
  }

  /** Cancels the calls in flight. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const { client } of this.#connections.values()) client.close();
    this.#connections.clear();
  }

  /**
   * Connects explicitly, because the client would otherwise wait until its deadline if the
   * connection is refused.
   */
  async #clientOf(url: string): Promise<Client> {
    const known = this.#connections.get(url);
    if (known?.channel.isOpen === true) return known.client;
    known?.client.close();
    if (this.#isClosed) throw new TransientError("the member is shutting down");
    const connect = isSecure(url) ? this.#connectTls : this.#connectPlain;
    const channel = await connect(parseEndpoint(url)).catch((error: Error) => {
      throw new TransientError(error.message);
    });
    if (this.#isClosed) {
      channel.close();
      throw new TransientError("the member is shutting down");
    }
    let unused: Channel | null = channel;
    const client = new Client({
      endpoints: [url],
      connect: async (endpoint) => {
        const first = unused;
        unused = null;
        return first ?? (await connect(endpoint));
      },
      credentials: this.#credentials,
      callTimeoutMs: CALL_TIMEOUT_MS,
    });
    this.#connections.set(url, { client, channel });
    return client;
  }
}

/** @throws JoinError if the error is permanent. */
function transientReason(error: unknown): string {
  if (error instanceof TransientError) return error.message;
  if (!(error instanceof ClientError)) throw error;
  const advice = PERMANENT.get(error.code);
  if (advice !== undefined) throw new JoinError(`${error.description}; ${advice}`);
  return error.description;
}

function readCredentials(flags: Values): Credentials | null {
  const name = flags["join-user"];
  if (name === "") return null;
  const path = flags["join-password-file"];
  let text: string;
  try {
    text = decodeTextFile(readFileSync(path));
  } catch (cause) {
    throw new JoinError(`cannot read --join-password-file: ${(cause as Error).message}`, { cause });
  }
  const password = text.replace(/[\r\n]+$/, "");
  if (password === "" || /[\r\n]/.test(password)) {
    throw new JoinError(`--join-password-file: ${path} must contain the password on one line`);
  }
  return { kind: "password", name, password };
}
