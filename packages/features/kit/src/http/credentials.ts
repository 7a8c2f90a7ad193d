/** Identifies the sender of a request, with the rules of `core/server/src/auth/identity.ts`. */

import {
  type Credentials,
  certificateCredentials,
  type ExtensionHost,
  type HttpExchange,
  httpCredentials,
} from "@kvorum/server/extension";
import type { Caller } from "../calls/calls.ts";
import { Problem } from "../problems.ts";

/**
 * Carries a token when a reverse proxy uses the Authorization header for its own password. The value
 * `none` identifies such a client before it has a token.
 */
export const TOKEN_HEADER = "kvorum-token";

/**
 * Identifies the sender by the token header, the Authorization header or the client certificate.
 * @throws Problem if auth is on and the request has no valid credentials.
 */
export async function identify(host: ExtensionHost, exchange: HttpExchange): Promise<Caller> {
  const token = exchange.header(TOKEN_HEADER) || "none";
  const credentials: Credentials =
    token === "none"
      ? httpCredentials(exchange, host.config.clientTls.clientCertAuth)
      : { kind: "token", token };
  if (host.replica.isAuthEnabled) {
    if (credentials.kind === "none") throw new Problem("UserEmpty");
    if (credentials.kind === "malformed") {
      throw /^basic +\S+$/i.test(exchange.header("authorization")!)
        ? new Problem("AuthFailed")
        : new Problem("UserEmpty", "the Authorization header must use the Bearer or Basic scheme");
    }
  }
  return await identifyBy(host, exchange, credentials);
}

/**
 * Identifies the sender by `presented`, or by the client certificate if that is null. The sender may
 * be anonymous.
 * @throws Problem if the credentials are invalid.
 */
export async function identifyBy(
  host: ExtensionHost,
  exchange: HttpExchange,
  presented: Credentials | null,
): Promise<Caller> {
  const { address, metadata } = originOf(exchange);
  // While auth is off, the certificate only names the sender in the audit log.
  const credentials =
    presented !== null && host.replica.isAuthEnabled
      ? presented
      : certificateCredentials(exchange, host.config.clientTls.clientCertAuth);
  if (credentials.kind === "none") return { address, identity: undefined, metadata };
  const sender = await host.replica.authenticate(credentials, exchange);
  if ("code" in sender) throw new Problem(sender.code, sender.message);
  return {
    address,
    identity: sender.identity,
    metadata: [...metadata, ...(sender.metadata ?? [])],
    ...(credentials.kind === "password" ? { password: credentials.password } : {}),
  };
}

/** The address and headers that interceptors see for the calls of a request. */
function originOf(exchange: HttpExchange) {
  const metadata: [string, string][] = [];
  for (const name of ["traceparent", "user-agent"]) {
    const value = exchange.header(name);
    if (value !== undefined) metadata.push([name, value]);
  }
  return { address: exchange.remoteAddress, metadata };
}
