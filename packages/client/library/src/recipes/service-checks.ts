/** The health checks that `ServiceRegistry.register()` accepts. */

interface CheckOptions {
  /** Names the check in messages and in `beat()`. Default: its type. */
  readonly id?: string;
}

interface ProbeOptions extends CheckOptions {
  /** The time between probes. Default 5000, minimum 1000. */
  readonly intervalMs?: number;
  /** Default 2000. */
  readonly timeoutMs?: number;
  /** The number of consecutive failures after which the instance is unlisted. Default 2. */
  readonly failuresBeforeCritical?: number;
  /** The number of consecutive successes after which the instance is listed again. Default 2. */
  readonly successesBeforePassing?: number;
}

interface TlsProbeOptions extends ProbeOptions {
  /** Accepts any server certificate. */
  readonly tlsSkipVerify?: boolean;
  /** The name that the certificate must have. Default: the host of the target. */
  readonly tlsServerName?: string;
}

/**
 * A health check of a service instance. It is run by members that were started with
 * `--enable-catalog`.
 */
export type ServiceCheck =
  | (TlsProbeOptions & {
      /** Passes on status 2xx, and warns on 429. */
      readonly type: "http";
      /** A URL, or a path such as `/health` at the instance's address. */
      readonly url: string;
      /** Default GET. */
      readonly method?: "GET" | "HEAD";
      /** Request headers. Every client that may read the definition can see them. */
      readonly headers?: Readonly<Record<string, string>>;
    })
  | (ProbeOptions & {
      /** Passes if a connection is accepted. */
      readonly type: "tcp";
      /** Default: the instance's address. */
      readonly address?: string;
    })
  | (TlsProbeOptions & {
      /** Passes if the standard gRPC health service reports `SERVING`. */
      readonly type: "grpc";
      /** Default: the instance's address. */
      readonly address?: string;
      /** The gRPC service to query. Default: the whole server. */
      readonly service?: string;
      /** Connects with TLS. */
      readonly tls?: boolean;
    })
  | (CheckOptions & {
      /** A check whose state the application reports by calling `Registration.beat()`. */
      readonly type: "ttl";
      /** The check becomes critical after this long without a heartbeat. */
      readonly ttlSeconds: number;
    });
