/** HTTP listeners that belong to an extension. They use the TLS settings of the client port. */

import type { Timers } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import type { ServerConfig } from "../config/server-config.ts";
import { bindRejection, isSecureUrl, type ServerUrl } from "../config/server-url.ts";
import type { HttpBuffers } from "../http/buffers/http-buffers.ts";
import { HttpEndpoint } from "../http/http-endpoint.ts";
import { plainError } from "../http/plain-response.ts";
import { parseTarget } from "../http/request-path.ts";
import type { RouteHandler } from "../http/route-table.ts";
import { listenersOf } from "../listeners/listeners.ts";
import type { MemberTls } from "../tls/create-tls.ts";
import { LISTENER_GRACE_MS } from "./limits.ts";
import type { Supervisor } from "./supervisor.ts";

export interface ExtensionListenerOptions {
  readonly config: ServerConfig;
  readonly tls: Pick<MemberTls, "clientFor">;
  readonly maxConnections: number;
  readonly log: Logger;
  readonly timers: Timers;
  readonly httpBuffers: HttpBuffers;
  readonly supervisor: Supervisor;
  readonly ready: Promise<void>;
  readonly stopping: AbortSignal;
}

/**
 * Binds `urls`. Serving starts when `ready` resolves and continues until shutdown.
 * @throws Error if a URL is unusable.
 */
export async function listenHttp(
  urls: readonly ServerUrl[],
  handler: RouteHandler,
  options: ExtensionListenerOptions,
): Promise<void> {
  const { config, log, maxConnections, stopping, supervisor, timers } = options;
  const error = bindRejection(urls) ?? missingCertificate(urls, config);
  if (error !== null) throw new Error(error);
  const { listeners } = listenersOf(urls, await options.tls.clientFor(urls), {
    maxConnections,
    isPortShared: config.socketReusePort,
  });
  const endpoint = new HttpEndpoint({
    handler(exchange) {
      const target = parseTarget(exchange.target);
      if (target === null) plainError(exchange, 400, "400 Bad Request");
      else handler(exchange, target.path, target.query);
    },
    upgrade: null,
    buffers: options.httpBuffers,
    handlerFailed: (cause) => supervisor.report("listener", cause),
  });
  stopping.addEventListener("abort", () => {
    for (const listener of listeners) void listener.close();
    endpoint.endConnections();
  });
  supervisor.onStop(() =>
    endpoint.close(LISTENER_GRACE_MS, (delayMs, callback) => timers.after(delayMs, callback)),
  );
  for (const listener of listeners) await listener.listen();
  void options.ready.then(() => {
    for (const listener of listeners) {
      listener.serve({ http2: null, http: endpoint.server });
      const { host, path } = listener.address;
      log.info("serving HTTP", {
        address: path ?? `${host}:${listener.port}`,
        tls: listener.isSecure,
        plaintext: listener.isPlain,
      });
    }
  });
}

function missingCertificate(urls: readonly ServerUrl[], { clientTls }: ServerConfig) {
  const url = urls.find(isSecureUrl);
  if (url === undefined || clientTls.certFile !== "" || clientTls.autoTls) return null;
  return `TLS key/cert (--cert-file, --key-file) must be provided for ${url.text}`;
}
