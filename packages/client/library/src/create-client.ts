/** Creates a client from the application's connection options. */

import { warnOnce } from "@kvorum/base/options";
import { normalizeTlsCredentials } from "@kvorum/net";
import {
  Client,
  type Connect,
  DEFAULT_MAX_REQUEST_BYTES,
  grpcConnector,
  renewingConnector,
  syncEndpoints,
  type TlsOptions,
} from "@kvorum/transport";
import { warnIfNeverConnected } from "./connection-warning.ts";
import { InstrumentedClient } from "./instrumented-client.ts";
import { DEFAULT_CALL_TIMEOUT_MS, DEFAULT_KEEPALIVE_TIMEOUT_MS } from "./limits.ts";
import type { EtcdOptions, EtcdTls } from "./options.ts";
import { isTransient } from "./transient-errors.ts";

export function createClient(options: EtcdOptions): Client {
  const { endpoints = "localhost:2379", user, password, token } = options;
  if ((user === undefined) !== (password === undefined)) {
    throw new TypeError("user and password must be set together");
  }
  const credentials =
    token !== undefined
      ? ({ kind: "token", token } as const)
      : user !== undefined && password !== undefined
        ? ({ kind: "password", name: user, password } as const)
        : null;
  const list = typeof endpoints === "string" ? [endpoints] : endpoints;
  const all = {
    endpoints: list,
    connect: connector(options, list),
    credentials,
    probesLiveness: true,
    maxRequestBytes: options.maxRequestBytes ?? DEFAULT_MAX_REQUEST_BYTES,
    onConnectionChange: options.onConnectionChange ?? undefined,
    callTimeoutMs: options.timeoutMs === undefined ? DEFAULT_CALL_TIMEOUT_MS : options.timeoutMs,
    ...(options.onFailedAttempt === undefined ? {} : { onFailedAttempt: options.onFailedAttempt }),
  };
  const { onCall, autoSyncIntervalMs } = options;
  const client = onCall == null ? new Client(all) : new InstrumentedClient(all, onCall);
  if (all.callTimeoutMs === null) warnIfNeverConnected(client);
  if (autoSyncIntervalMs != null) {
    const onError = (error: unknown): void => {
      if (isTransient(error)) return;
      warnOnce(`cannot read the member list for autoSyncIntervalMs: ${String(error)}`);
    };
    void syncEndpoints(client, { intervalMs: autoSyncIntervalMs, onError });
  }
  return client;
}

/**
 * Returns a connect function that uses TLS for each endpoint whose scheme requires it. If `tls` is
 * set and no endpoint starts with `https://`, the `http://` endpoints use TLS too. This avoids
 * sending a password in plaintext by accident.
 */
function connector(options: EtcdOptions, endpoints: readonly string[]): Connect {
  const { tls, keepAliveMs, connectTimeoutMs } = options;
  const common = {
    keepaliveTimeMs: keepAliveMs ?? 0,
    keepaliveTimeoutMs: options.keepAliveTimeoutMs ?? DEFAULT_KEEPALIVE_TIMEOUT_MS,
    ...(connectTimeoutMs === undefined ? {} : { dialTimeoutMs: connectTimeoutMs }),
  };
  const plain = grpcConnector({ ...common, tls: null });
  const readTls = (): TlsOptions => pemOptions(tls ?? {});
  // Reports invalid TLS options immediately.
  readTls();
  const secure = renewingConnector(readTls, common);
  const isAnySecure = endpoints.some((text) => /^(https|unixs):/i.test(text.trim()));
  const isSecure = {
    tls: true,
    unsaid: tls !== undefined || isAnySecure,
    plain: tls !== undefined && !isAnySecure,
  };
  return (endpoint) => (isSecure[endpoint.security] ? secure : plain)(endpoint);
}

function pemOptions(tls: EtcdTls): TlsOptions {
  return {
    ...normalizeTlsCredentials(tls),
    ...(tls.serverName === undefined ? {} : { serverName: tls.serverName }),
    ...(tls.rejectUnauthorized === undefined ? {} : { isServerVerified: tls.rejectUnauthorized }),
  };
}
