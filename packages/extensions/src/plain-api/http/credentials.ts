/** Determines who sends a request. Wrong credentials never fall through to the next method. */

import type { ExtensionHost, HttpExchange } from "@kvorum/server/extension";
import type { Caller } from "../data/calls.ts";
import { Problem } from "../problems.ts";

/** A token is only passed on here; the services verify it with each call. @throws Problem */
export async function identify(host: ExtensionHost, exchange: HttpExchange): Promise<Caller> {
  const address = exchange.remoteAddress;
  const metadata: [string, string][] = [];
  for (const name of ["traceparent", "user-agent"]) {
    const value = exchange.header(name);
    if (value !== undefined) metadata.push([name, value]);
  }
  if (!host.replica.isAuthEnabled) return { address, metadata };
  const header = exchange.header("authorization");
  if (header === undefined) {
    const user = host.config.clientTls.clientCertAuth ? exchange.tlsCommonName : null;
    if (user === null) throw new Problem("UserEmpty");
    return { address, metadata, identity: { user } };
  }
  const [, scheme = "", value = ""] = /^(\S+) +(\S+)$/.exec(header) ?? [];
  switch (scheme.toLowerCase()) {
    case "bearer":
      return { address, metadata: [...metadata, ["token", value]] };
    case "basic":
      return { address, metadata, ...(await verifyBasic(host, exchange, value)) };
    default:
      throw new Problem(
        "UserEmpty",
        "the Authorization header must use the Bearer or Basic scheme",
      );
  }
}

async function verifyBasic(host: ExtensionHost, exchange: HttpExchange, encoded: string) {
  const [, user, password] =
    /^([^:]+):(.*)$/s.exec(Buffer.from(encoded, "base64").toString()) ?? [];
  if (user === undefined || password === undefined) throw new Problem("AuthFailed");
  const interest = { isOpen: true };
  exchange.onGone(() => {
    interest.isOpen = false;
  });
  const error = await host.replica.verifyPassword(user, password, interest);
  if (error !== null) throw new Problem(error.code, error.message);
  return { identity: { user }, password };
}
