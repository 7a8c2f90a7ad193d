/** Response helpers shared across the v2 API. */

import type { HttpExchange } from "../http/exchange.ts";
import { plainError } from "../http/plain-response.ts";

/** Returns true if the request's method is in `methods`; otherwise responds with 405. */
export function allowsMethod(exchange: HttpExchange, methods: readonly string[]): boolean {
  if (methods.includes(exchange.method)) return true;
  exchange.setHeader("Allow", methods.join(","));
  plainError(exchange, 405, "Method Not Allowed");
  return false;
}

export function respondJson(exchange: HttpExchange, status: number, body: string): void {
  exchange.setHeader("Content-Type", "application/json");
  exchange.respond(status, body);
}

/** Sends an error in the format used by every route except `/v2/keys`. */
export function responseMessage(exchange: HttpExchange, status: number, message: string): void {
  respondJson(exchange, status, JSON.stringify({ message }));
}
