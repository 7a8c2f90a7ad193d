/** Implements the interfaces of channel.ts on @kvorum/http2. This is the production transport. */

import {
  type ChannelOptions,
  type ClientStream,
  GrpcChannel,
  GrpcError,
  systemClock,
  unreferencedTimers,
} from "@kvorum/http2";
import { CachingResolver } from "@kvorum/net";
import {
  CallFailure,
  type CallMetadata,
  type Channel,
  type ChannelStream,
  type Connect,
} from "./channel.ts";
import type { Endpoint } from "./endpoint.ts";
import {
  DEFAULT_DIAL_TIMEOUT_MS,
  DEFAULT_MAX_RESPONSE_BYTES,
  MIN_KEEPALIVE_TIME_MS,
} from "./limits.ts";

/** Options for a TLS connection. The caller reads any files. */
export interface TlsOptions {
  /** CA certificates in PEM format. Defaults to the Node.js trust store. */
  readonly ca?: Uint8Array;
  /** The client certificate and key in PEM format. Set both or neither. */
  readonly cert?: Uint8Array;
  readonly key?: Uint8Array;
  /** The name that the server's certificate must match. Defaults to the endpoint's host. */
  readonly serverName?: string;
  /** If false, any server certificate is accepted. */
  readonly isServerVerified?: boolean;
}

export type OpenChannel = (options: ChannelOptions) => Promise<GrpcChannel>;

export interface ConnectorOptions {
  /** TLS options, or null for plaintext. */
  readonly tls: TlsOptions | null;
  readonly dialTimeoutMs?: number;
  /** Sends a ping if calls are open and nothing has been received from the server for this long. */
  readonly keepaliveTimeMs?: number;
  readonly keepaliveTimeoutMs?: number;
  readonly maxResponseBytes?: number;
  /** Defaults to a direct connection. */
  readonly openChannel?: OpenChannel;
}

/** Creates a connector for one client's endpoints. */
export function grpcConnector(options: ConnectorOptions): Connect {
  const { tls, keepaliveTimeMs, keepaliveTimeoutMs, openChannel = GrpcChannel.connect } = options;
  const names = new CachingResolver({ clock: systemClock, timers: unreferencedTimers });
  const shared = {
    lookup: names.lookup,
    connectTimeoutMs: options.dialTimeoutMs ?? DEFAULT_DIAL_TIMEOUT_MS,
    limits: { maxReceiveMessageBytes: options.maxResponseBytes ?? DEFAULT_MAX_RESPONSE_BYTES },
    ...(keepaliveTimeMs === undefined
      ? {}
      : { keepaliveIntervalMs: Math.max(MIN_KEEPALIVE_TIME_MS, keepaliveTimeMs) }),
    ...(keepaliveTimeoutMs === undefined ? {} : { keepaliveTimeoutMs }),
    ...(tls === null ? {} : { tls }),
  };
  return async (endpoint) => {
    const { address } = endpoint;
    const target =
      address.kind === "unix" ? { path: address.path } : { host: address.host, port: address.port };
    try {
      return new GrpcChannelAdapter(await openChannel({ ...target, ...shared }));
    } catch (error) {
      throw connectFailure(error, { endpoint, isTls: tls !== null });
    }
  };
}

/** System error codes from dialing. With TLS, any other failure is a handshake failure. */
const DIAL_ERRORS: ReadonlySet<string> = new Set([
  "ECONNREFUSED",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ETIMEDOUT",
  "ENOENT",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EACCES",
]);

function connectFailure(error: unknown, context: { endpoint: Endpoint; isTls: boolean }): unknown {
  if (!(error instanceof GrpcError)) return error;
  const cause = error.cause;
  // If the connection attempt timed out, the cause describes which step it was waiting for.
  if (cause instanceof GrpcError) return cause;
  const code = cause instanceof Error ? ((cause as NodeJS.ErrnoException).code ?? "") : "";
  if (!context.isTls || !(cause instanceof Error) || DIAL_ERRORS.has(code)) return error;
  const isCut = code === "ECONNRESET" || cause.message === "closed";
  const reason = isCut ? "EOF" : cause.message;
  return new Error(
    `connection error: desc = "transport: authentication handshake failed: ${reason}"`,
    { cause },
  );
}

class GrpcChannelAdapter implements Channel {
  readonly localAddress = "";
  readonly closed: Promise<void>;
  readonly #channel: GrpcChannel;

  constructor(channel: GrpcChannel) {
    this.#channel = channel;
    this.closed = channel.closed.then(() => undefined);
  }

  get isOpen(): boolean {
    return this.#channel.isUsable;
  }

  get receivedCount(): number {
    return this.#channel.receivedCount;
  }

  async unary(
    path: string,
    request: Uint8Array,
    options: { metadata: CallMetadata; timeoutMs: number | null; signal: AbortSignal | null },
  ): Promise<Uint8Array> {
    try {
      return await this.#channel.unary(path, request, {
        metadata: options.metadata,
        ...(options.timeoutMs === null ? {} : { timeoutMs: options.timeoutMs }),
        ...(options.signal === null ? {} : { signal: options.signal }),
      });
    } catch (error) {
      throw callFailure(error);
    }
  }

  stream(
    path: string,
    options: { metadata: CallMetadata; timeoutMs: number | null },
  ): ChannelStream {
    return new StreamAdapter(
      this.#channel.stream(path, {
        metadata: options.metadata,
        ...(options.timeoutMs === null ? {} : { timeoutMs: options.timeoutMs }),
      }),
    );
  }

  close(): void {
    // Completion is reported through `closed`, which never rejects.
    void this.#channel.close();
  }
}

class StreamAdapter implements ChannelStream {
  readonly #stream: ClientStream;

  constructor(stream: ClientStream) {
    this.#stream = stream;
  }

  send(message: Uint8Array): void {
    this.#stream.send(message);
  }

  halfClose(): void {
    this.#stream.halfClose();
  }

  cancel(): void {
    this.#stream.cancel();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    try {
      for await (const message of this.#stream) yield message;
    } catch (error) {
      throw callFailure(error);
    }
  }
}

function callFailure(error: unknown): unknown {
  if (!(error instanceof GrpcError)) return error;
  return new CallFailure({
    status: error.status,
    message: error.message,
    isSent: !error.isUnprocessed,
  });
}
