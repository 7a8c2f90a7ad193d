/**
 * Filters endpoints discovered through DNS, because DNS responses can be forged. Keeps only the
 * endpoints that serve TLS with a trusted certificate for the discovery domain.
 */

import { connectTls, defaultCas, type TlsSettings } from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";
import { addressText, parseEndpoint } from "@kvorum/transport";

const PROBE_TIMEOUT_MS = 5000;

export async function secureEndpoints(
  endpoints: readonly string[],
  options: {
    /** CA certificates as PEM, or null to use the system's CAs. */
    readonly ca: Uint8Array | null;
    readonly domain: string;
    readonly log: Logger;
  },
): Promise<readonly string[]> {
  const tls = { ca: options.ca ?? defaultCas(process.env), serverName: options.domain };
  const problems = await Promise.all(endpoints.map((endpoint) => probe(endpoint, tls)));
  const error = problems.filter((problem) => problem !== null).join(", ");
  if (error !== "") options.log.warn("failed to validate discovered endpoints", { error });
  return endpoints.filter((_, i) => problems[i] === null);
}

/**
 * Resolves with the reason for rejecting the endpoint, or with null if the endpoint is accepted.
 */
function probe(text: string, tls: TlsSettings): Promise<string | null> {
  const endpoint = parseEndpoint(text);
  const { address, security } = endpoint;
  if (security !== "tls" || address.kind !== "tcp") return Promise.resolve(`"${text}" is insecure`);
  return new Promise((resolve) => {
    const settle = (problem: string | null): void => {
      socket.destroy();
      resolve(problem === null ? null : `${addressText(endpoint)}: ${problem}`);
    };
    const socket = connectTls({ host: address.host, port: address.port }, tls, () => settle(null));
    socket.setTimeout(PROBE_TIMEOUT_MS, () => settle("timed out"));
    socket.on("error", (error: Error) => settle(error.message));
  });
}
