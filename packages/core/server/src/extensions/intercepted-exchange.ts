/** Applies the interceptors to the v2 HTTP API, which does not go through the gRPC services. */

import { type ErrorCode, GrpcStatus } from "@kvorum/proto";
import type { Principal } from "../auth/identity.ts";
import { httpStatusOf } from "../gateway/status-response.ts";
import type { BodyReader, HttpExchange } from "../http/exchange.ts";
import { plainError } from "../http/plain-response.ts";
import type { RouteHandler } from "../http/route-table.ts";
import type { KeyAdmission, KeyOperation } from "../v2/key-admission.ts";
import { respondRejection } from "../v2/key-errors.ts";
import { Interception, type InterceptorChain, rejectionText } from "./interceptor-chain.ts";

/** Maps each observed exchange to the function that reports its operation to the observers. */
const admissions = new WeakMap<HttpExchange, (operation: KeyOperation) => Interception>();

export const admitKeyOperation: KeyAdmission = (exchange, operation, proceed) => {
  const interception = admissions.get(exchange)?.(operation);
  if (interception === undefined) {
    proceed();
    return;
  }
  const decide = (): void => {
    const { rejection } = interception;
    if (rejection === null) proceed();
    else respondRejection(exchange, httpStatusOf(rejection.status), rejectionText(rejection));
  };
  if (!interception.isDeferred) decide();
  else {
    interception.onResume = () => {
      if (!interception.isFinished) decide();
    };
  }
};

/** @param principalOf - returns the sender that `handler` authenticated for an exchange. */
export function interceptHandler(
  chain: InterceptorChain,
  api: string,
  handler: RouteHandler,
  principalOf: (exchange: HttpExchange) => Principal,
): RouteHandler {
  if (chain.isEmpty) return handler;
  return (exchange, path, query) => {
    if (chain.isIdle) return handler(exchange, path, query);
    const interception = new Interception();
    let observed = exchange;
    let isDecided = false;
    const request = {
      api,
      method: `${exchange.method} ${path}`,
      target: exchange.target,
      peer: { address: exchange.remoteAddress, tlsCommonName: exchange.tlsCommonName },
      header: (name: string) => exchange.header(name),
      principal: () => (isDecided ? principalOf(observed) : null),
      reject: (status: number, message: string, detail?: string, code?: ErrorCode) =>
        interception.reject(status, message, detail, code),
      deadlineMs: null,
      defer() {
        exchange.respondsAfterHalfClose = false;
        return interception.defer();
      },
      get isOpen() {
        return !interception.isFinished;
      },
    };
    if (!chain.run(request, interception)) {
      handler(exchange, path, query);
    } else if (interception.rejection === null) {
      observed = observe(exchange, interception, () => {
        isDecided = true;
      });
      admissions.set(observed, (operation) => {
        isDecided = true;
        interception.v2Operation(operation);
        return interception;
      });
      handler(observed, path, query);
    } else {
      const { status, message } = interception.rejection;
      const httpStatus = httpStatusOf(status);
      interception.finished({ status, message, httpStatus });
      plainError(exchange, httpStatus, message);
    }
  };
}

/** Returns a view of `exchange` that reports the request body and the outcome. */
function observe(
  exchange: HttpExchange,
  interception: Interception,
  onDecided: () => void,
): HttpExchange {
  let httpStatus = 0;
  let v2Index = 0;
  let responseBytes = 0;
  const finish = (status: number): void => {
    onDecided();
    interception.finished({ status, message: "", httpStatus, v2Index, responseBytes });
  };
  exchange.onGone(() => finish(GrpcStatus.Canceled));
  const overrides: Partial<HttpExchange> = {
    setHeader(name, value) {
      if (name === "X-Etcd-Index") v2Index = Number(value);
      exchange.setHeader(name, value);
    },
    respond(status, body, options) {
      httpStatus = status;
      responseBytes += body.length;
      finish(GrpcStatus.OK);
      const hold = interception.responseHold();
      if (hold === null) return exchange.respond(status, body, options);
      const kept = typeof body === "string" ? body : new Uint8Array(body);
      void hold.then(() => exchange.respond(status, kept, options));
    },
    begin(status) {
      httpStatus = status;
      onDecided();
      interception.responseStarted(status);
      exchange.begin(status);
    },
    write(chunk) {
      responseBytes += chunk.length;
      return exchange.write(chunk);
    },
    end() {
      finish(GrpcStatus.OK);
      exchange.end();
    },
    destroy() {
      finish(GrpcStatus.Canceled);
      exchange.destroy();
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
