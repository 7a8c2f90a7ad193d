/**
 * Identifies the sender of a request. Invalid credentials never cause a fallback to the next
 * authentication method.
 */

import type { ExtensionHost, HttpExchange } from "@kvorum/server-core/extension";
import type { Caller } from "../calls/calls.ts";
import { Problem } from "../problems.ts";

/**
 * Identifies the sender. This function does not verify a token. It forwards the token to the
 * services, which verify it on each call.
 * @throws Problem
 */
export async function identify(host: ExtensionHost, exchange: HttpExchange): Promise<Caller> {
  const { address, metadata } = originOf(exchange);
  // While auth is off, the identity only names the sender in the audit log.
  if (!host.replica.isAuthEnabled)
    return { address, metadata, identity: certificateIdentity(host, exchange) };
  const header = exchange.header("authorization");
  if (header === undefined) {
    const identity = certificateIdentity(host, exchange);
    if (identity === undefined) throw new Problem("UserEmpty");
    return { address, metadata, identity };
  }
  const [, scheme = "", value = ""] = /^(\S+) +(\S+)$/.exec(header) ?? [];
  switch (scheme.toLowerCase()) {
    case "bearer":
      return { address, metadata: [...metadata, ["token", value]] };
    case "basic": {
      const pair = Buffer.from(value, "base64").toString();
      return { address, metadata, ...(await verifyUserPassword(host, exchange, pair)) };
    }
    default:
      throw new Problem(
        "UserEmpty",
        "the Authorization header must use the Bearer or Basic scheme",
      );
  }
}

/** The address and headers that interceptors see for the calls of a request. */
export function originOf(exchange: HttpExchange) {
  const metadata: [string, string][] = [];
  for (const name of ["traceparent", "user-agent"]) {
    const value = exchange.header(name);
    if (value !== undefined) metadata.push([name, value]);
  }
  return { address: exchange.remoteAddress, metadata };
}

/** Returns the user that a verified client certificate names, if any. */
export function certificateIdentity(host: ExtensionHost, exchange: HttpExchange) {
  const user = host.config.clientTls.clientCertAuth ? exchange.tlsCommonName : null;
  return user === null ? undefined : { user, auth: "certificate" as const };
}

/**
 * Verifies a user name and password, and caches a successful result.
 * @param pair - `user:password`.
 * @throws Problem
 */
export async function verifyUserPassword(
  host: ExtensionHost,
  exchange: HttpExchange,
  pair: string,
) {
  const [, user, password] = /^([^:]+):(.*)$/s.exec(pair) ?? [];
  if (user === undefined || password === undefined) throw new Problem("AuthFailed");
  const interest = { isOpen: true };
  exchange.onGone(() => {
    interest.isOpen = false;
  });
  const error = await host.replica.verifyPassword(user, password, interest);
  if (error !== null) throw new Problem(error.code, error.message);
  return { identity: { user }, password };
}
