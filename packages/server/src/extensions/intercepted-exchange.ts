/** Applies the interceptors to an HTTP API that does not go through the gRPC services: v2. */

import { GrpcStatus } from "@kvorum/proto";
import { httpStatusOf } from "../gateway/status-response.ts";
import type { BodyReader, HttpExchange } from "../http/exchange.ts";
import { plainError } from "../http/plain-response.ts";
import type { RouteHandler } from "../http/route-table.ts";
import type { Interception, InterceptorChain } from "./interceptor-chain.ts";

export function interceptHandler(
  chain: InterceptorChain,
  api: string,
  handler: RouteHandler,
): RouteHandler {
  if (chain.isEmpty) return handler;
  return (exchange, path, query) => {
    const interception = chain.run({
      api,
      method: `${exchange.method} ${path}`,
      peer: { address: exchange.remoteAddress, tlsCommonName: exchange.tlsCommonName },
      header: (name) => exchange.header(name),
      user: () => null,
    });
    if (interception === null) {
      handler(exchange, path, query);
    } else if (interception.rejection === null) {
      handler(observe(exchange, interception), path, query);
    } else {
      const { status, message } = interception.rejection;
      const httpStatus = httpStatusOf(status);
      interception.finished({ status, message, httpStatus });
      plainError(exchange, httpStatus, message);
    }
  };
}

/** Returns a view of `exchange` that reports the request body and the outcome. */
function observe(exchange: HttpExchange, interception: Interception): HttpExchange {
  let httpStatus = 0;
  const finish = (status: number): void =>
    interception.finished({ status, message: "", httpStatus });
  exchange.onGone(() => finish(GrpcStatus.Canceled));
  const overrides: Partial<HttpExchange> = {
    respond(status, body, options) {
      httpStatus = status;
      finish(GrpcStatus.OK);
      exchange.respond(status, body, options);
    },
    begin(status) {
      httpStatus = status;
      exchange.begin(status);
    },
    end() {
      finish(GrpcStatus.OK);
      exchange.end();
    },
    readBody(reader: BodyReader) {
      exchange.readBody({
        onChunk(chunk) {
          interception.received(chunk);
          reader.onChunk(chunk);
        },
        onEnd: () => reader.onEnd(),
      });
    },
  };
  // Exchanges have private fields, so their methods and accessors must run on the original.
  return new Proxy(exchange, {
    get(target, name: keyof HttpExchange) {
      const value = overrides[name] ?? target[name];
      return typeof value === "function" ? value.bind(target) : value;
    },
    set: (target, name, value) => Reflect.set(target, name, value),
  });
}
