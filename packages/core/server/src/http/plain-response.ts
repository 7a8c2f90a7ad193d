/** Plain-text errors and redirects in the format of Go's HTTP library. */

import type { HttpExchange } from "./exchange.ts";

/** Sends a newline-terminated plain-text error with content sniffing disabled. */
export function plainError(exchange: HttpExchange, status: number, text: string): void {
  exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
  exchange.setHeader("X-Content-Type-Options", "nosniff");
  exchange.respond(status, `${text}\n`);
}

/** Responds with 400 to a request that is not valid HTTP, and closes the connection. */
export function badRequest(exchange: HttpExchange): void {
  exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
  exchange.setHeader("Connection", "close");
  exchange.respond(400, "400 Bad Request");
}

export function notFound(exchange: HttpExchange): void {
  plainError(exchange, 404, "404 page not found");
}

/** Returns true if the method is GET. Otherwise responds with 405. */
export function isGet(exchange: HttpExchange): boolean {
  if (exchange.method === "GET") return true;
  exchange.setHeader("Allow", "GET");
  plainError(exchange, 405, "Method Not Allowed");
  return false;
}

/**
 * Redirects to another path on this server, preserving the query. Uses 301 like etcd, but 307 for
 * methods that may have a body, because clients follow a 301 with a GET.
 */
export function redirect(exchange: HttpExchange, path: string, query: string): void {
  // "?" and "#" are data here. Unescaped, they would terminate the path.
  const escaped = encodeURI(path).replaceAll("?", "%3F").replaceAll("#", "%23");
  const location = escaped + (query === "" ? "" : `?${query}`);
  exchange.setHeader("Location", location);
  if (exchange.method === "GET" || exchange.method === "HEAD") {
    exchange.setHeader("Content-Type", "text/html; charset=utf-8");
    exchange.respond(301, `<a href="${escapeHtml(location)}">Moved Permanently</a>.\n\n`);
  } else {
    exchange.respond(307, "");
  }
}

function escapeHtml(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll('"', "&#34;")
    .replaceAll("'", "&#39;");
}
