/**
 * Connects through HTTPS_PROXY if the direct connection fails or is slow. The direct attempt starts
 * first, because many hosts set the variable for the internet and do not exempt their own cluster.
 */

import { messageOf } from "@kvorum/base";
import {
  type ChannelOptions,
  GrpcChannel,
  GrpcError,
  GrpcStatus,
  unreferencedTimers,
} from "@kvorum/http2";
import { type HttpProxy, openTunnel, ProxySettingError, proxyFor } from "@kvorum/net";
import type { OpenChannel } from "./grpc-connector.ts";
import { DEFAULT_DIAL_TIMEOUT_MS } from "./limits.ts";

const REDIAL_INTERVAL_MS = 250;

/**
 * The direct attempt runs alone for half of the connection's timeout or of `callTimeoutMs`,
 * whichever is shorter.
 * @param warn - called once if a connection needs the proxy and HTTPS_PROXY is unusable.
 * @param callTimeoutMs - how long a call waits for the connection; 0 for no limit.
 */
export function withProxyFallback(
  environment: Readonly<Record<string, string | undefined>>,
  warn: (message: string) => void,
  callTimeoutMs = 0,
): OpenChannel {
  let hasWarned = false;
  const proxyOf = (authority: string): HttpProxy | null => {
    try {
      return proxyFor(`https://${authority}`, environment);
    } catch (error) {
      if (!(error instanceof ProxySettingError)) throw error;
      if (!hasWarned) warn(error.message);
      hasWarned = true;
      return null;
    }
  };

  return async (options) => {
    const { host = "", port, connectTimeoutMs = 0 } = options;
    const authority = `${host.includes(":") ? `[${host}]` : host}:${port}`;
    if (!URL.canParse(`https://${authority}`)) return await GrpcChannel.connect(options);
    const attempts = new AbortController();
    const { signal } = attempts;
    const direct = GrpcChannel.connect({ ...options, signal });
    const dialMs = connectTimeoutMs || DEFAULT_DIAL_TIMEOUT_MS;
    const halfMs = (callTimeoutMs > 0 ? Math.min(dialMs, callTimeoutMs) : dialMs) / 2;
    const proxy = (await succeedsWithin(direct, halfMs)) ? null : proxyOf(authority);
    if (proxy === null) return await direct;
    const tunneled = connectThrough(proxy, authority, { ...options, signal });
    const redialed = direct.catch(() => redialWhile(tunneled, direct, { ...options, signal }));
    try {
      const channel = await Promise.any([redialed, tunneled]);
      // Both attempts may have succeeded in the same event-loop iteration.
      const closeUnused = (one: GrpcChannel) => (one === channel ? undefined : one.close());
      void Promise.allSettled([redialed.then(closeUnused), tunneled.then(closeUnused)]);
      return channel;
    } catch (error) {
      const [directly, throughProxy] = (error as AggregateError).errors.map(reasonOf);
      throw new GrpcError(
        GrpcStatus.Unavailable,
        `${directly}; through HTTPS_PROXY: ${throughProxy}`,
        {
          isUnprocessed: true,
        },
      );
    } finally {
      attempts.abort();
    }
  };
}

async function connectThrough(proxy: HttpProxy, authority: string, options: ChannelOptions) {
  const { signal, connectTimeoutMs: headersTimeoutMs = 0 } = options;
  // The request's signal would also destroy the tunnel after it has been opened.
  const request = new AbortController();
  const abort = () => request.abort();
  signal?.addEventListener("abort", abort);
  const socket = await openTunnel(proxy, authority, { signal: request.signal, headersTimeoutMs });
  signal?.removeEventListener("abort", abort);
  return await GrpcChannel.connect({ ...options, socket });
}

/**
 * Repeats a failed direct attempt while the tunnel is pending. Otherwise an unresponsive proxy would
 * keep the client from connecting to a member that is starting.
 */
async function redialWhile(
  tunneled: Promise<unknown>,
  failed: Promise<GrpcChannel>,
  options: ChannelOptions,
): Promise<GrpcChannel> {
  const settled = Promise.allSettled([tunneled]);
  while (!(await succeedsWithin(settled, REDIAL_INTERVAL_MS))) {
    const channel = await GrpcChannel.connect(options).catch(() => null);
    if (channel !== null) return channel;
  }
  return await failed;
}

function succeedsWithin(attempt: Promise<unknown>, limitMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = unreferencedTimers.after(limitMs, () => resolve(false));
    const settle = (hasSucceeded: boolean) => () => {
      timer.cancel();
      resolve(hasSucceeded);
    };
    attempt.then(settle(true), settle(false));
  });
}

/** The cause of a timeout names the step that the attempt was waiting for. */
function reasonOf(error: unknown): string {
  const isTimeout = error instanceof GrpcError && error.cause instanceof GrpcError;
  return messageOf(isTimeout ? error.cause : error);
}
