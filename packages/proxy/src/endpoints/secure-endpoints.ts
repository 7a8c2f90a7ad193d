/**
 * Of members that DNS named, those that prove to be meant: over TLS, with a certificate for the
 * domain that an authority vouches for. Anybody may answer for a name without that.
 */

import { connect } from "node:tls";
import { defaultAuthorities } from "@kvorum/base/system";
import { addressText, parseEndpoint } from "@kvorum/client";
import type { Logger } from "@kvorum/telemetry";

const PROBE_TIMEOUT_MS = 5000;

export async function secureEndpoints(
  endpoints: readonly string[],
  options: {
    /** PEM; null: the system's authorities. */
    readonly ca: Uint8Array | null;
    readonly domain: string;
    readonly log: Logger;
  },
): Promise<readonly string[]> {
  const refusals = await Promise.all(endpoints.map((endpoint) => probe(endpoint, options)));
  const refused = refusals.filter((refusal) => refusal !== null);
  if (refused.length > 0) {
    options.log.warn("failed to validate discovered endpoints", { error: refused.join(", ") });
  }
  return endpoints.filter((_, i) => refusals[i] === null);
}

/** Why the endpoint is not taken, or null. */
function probe(
  endpoint: string,
  { ca, domain }: { readonly ca: Uint8Array | null; readonly domain: string },
): Promise<string | null> {
  const { address, security } = parseEndpoint(endpoint);
  if (security !== "tls" || address.kind !== "tcp") {
    return Promise.resolve(`"${endpoint}" is insecure`);
  }
  return new Promise((resolve) => {
    const socket = connect({
      host: address.host,
      port: address.port,
      servername: domain,
      ca: Buffer.from(ca ?? defaultAuthorities(process.env)),
      timeout: PROBE_TIMEOUT_MS,
    });
    const settle = (refusal: string | null): void => {
      socket.destroy();
      resolve(refusal);
    };
    const name = addressText(parseEndpoint(endpoint));
    socket.on("secureConnect", () => settle(null));
    socket.on("timeout", () => settle(`${name}: no answer in time`));
    socket.on("error", (error) => settle(`${name}: ${error.message}`));
  });
}
