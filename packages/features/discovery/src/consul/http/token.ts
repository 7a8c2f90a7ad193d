/**
 * A Consul token is the `user:password` of an etcd user, because Consul clients cannot renew a
 * token.
 */

import { type Caller, identifyBy } from "@kvorum/feature-kit";
import {
  type ExtensionHost,
  type HttpExchange,
  passwordCredentials,
} from "@kvorum/server/extension";
import type { Query } from "./query.ts";

/**
 * Identifies the caller from the request's token. As in Consul, tokens are ignored while auth is
 * disabled.
 * @throws Problem if the token is invalid.
 */
export function identify(
  host: ExtensionHost,
  exchange: HttpExchange,
  query: Query,
): Promise<Caller> {
  const token = host.replica.isAuthEnabled ? tokenOf(exchange, query) : "";
  return identifyBy(host, exchange, token === "" ? null : passwordCredentials(token));
}

function tokenOf(exchange: HttpExchange, query: Query): string {
  // Node.js decodes headers as Latin-1, but passwords are UTF-8.
  const header = (name: string) => Buffer.from(exchange.header(name) ?? "", "latin1").toString();
  const [, scheme = "", value = ""] = /^(bearer|basic) +(.*)$/i.exec(header("authorization")) ?? [];
  const authorization =
    scheme.toLowerCase() === "basic" ? Buffer.from(value, "base64").toString() : value;
  return query.get("token") || header("x-consul-token") || authorization;
}
