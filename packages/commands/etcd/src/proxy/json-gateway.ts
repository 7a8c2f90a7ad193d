/**
 * The JSON gateway of the gRPC proxy. Requests go through the proxy's gRPC handlers, so they carry
 * only the caller's own token, and the namespace applies to them.
 */

import { type Clock, messageOf, type Timers } from "@kvorum/base";
import type { AddJsonGateway } from "@kvorum/proxy";
import {
  currentPath,
  Gateway,
  Http2Exchange,
  HttpEndpoint,
  type HttpExchange,
  plainError,
} from "@kvorum/server";

/** The default of gRPC servers. It keeps the memory for incomplete JSON bodies bounded. */
const MAX_REQUEST_BYTES = 4 << 20;

const pathOf = (target: string): string => currentPath(target.split("?", 1)[0]!);
const isGateway = (target: string): boolean => pathOf(target).startsWith("/v3/");

export function jsonGateway(ports: {
  readonly clock: Clock;
  readonly timers: Timers;
}): AddJsonGateway {
  return ({ pages, routes, log }) => {
    const handlerFailed = (error: unknown): void =>
      log.error("HTTP handler failed", { error: messageOf(error) });
    const gateway = new Gateway({
      ...ports,
      routes,
      limits: { maxReceiveMessageBytes: MAX_REQUEST_BYTES },
      observer: { handlerFailed: (_path, error) => handlerFailed(error) },
    });
    const handler = (exchange: HttpExchange): void => {
      // A web page must not use the proxy to bypass the members' --cors and --host-whitelist.
      // Browsers send this header with every POST.
      if (exchange.header("origin") === undefined)
        gateway.handle(exchange, pathOf(exchange.target));
      else plainError(exchange, 403, "the gRPC proxy does not accept requests from web pages");
    };
    const endpoint = new HttpEndpoint({
      handler,
      handlerFailed,
      upgrade: null,
      direct: (request, response) =>
        !isGateway(request.url ?? "") && pages.http1.emit("request", request, response),
    });
    return {
      http1: endpoint.server,
      http2: (call) =>
        isGateway(call.path) ? handler(new Http2Exchange(call)) : pages.http2(call),
    };
  };
}
