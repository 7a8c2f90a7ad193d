/**
 * A Consul token is the `user:password` of an etcd user, because Consul clients cannot renew a
 * token.
 */

import {
  type Caller,
  certificateIdentity,
  originOf,
  verifyUserPassword,
} from "@kvorum/feature-kit";
import type { ExtensionHost, HttpExchange } from "@kvorum/server-core/extension";
import type { Query } from "./query.ts";

/**
 * Identifies the caller from the request's token. As in Consul, tokens are ignored while auth is
 * disabled.
 * @throws Problem if the token is invalid.
 */
export async function identify(
  host: ExtensionHost,
  exchange: HttpExchange,
  query: Query,
): Promise<Caller> {
  const origin = originOf(exchange);
  const token = host.replica.isAuthEnabled ? tokenOf(exchange, query) : "";
  if (token === "") return { ...origin, identity: certificateIdentity(host, exchange) };
  const { identity } = await verifyUserPassword(host, exchange, token);
  return { ...origin, identity };
}

function tokenOf(exchange: HttpExchange, query: Query): string {
  // Node.js decodes headers as Latin-1, but passwords are UTF-8.
  const header = (name: string) => Buffer.from(exchange.header(name) ?? "", "latin1").toString();
  const [, scheme = "", value = ""] = /^(bearer|basic) +(.*)$/i.exec(header("authorization")) ?? [];
  const authorization =
    scheme.toLowerCase() === "basic" ? Buffer.from(value, "base64").toString() : value;
  return query.get("token") || header("x-consul-token") || authorization;
}
