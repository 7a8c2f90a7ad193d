/** Reads a server's certificates from a TLS handshake. */

import type { X509Certificate } from "node:crypto";
import { connectTls } from "@kvorum/net";
import { EndpointError, parseEndpoint, type TlsOptions } from "@kvorum/transport";

/**
 * Returns the certificate that an `https` URL presents and its CAs, or nothing if the handshake
 * fails. They are not verified, and no request is sent.
 */
export async function presentedChain(
  url: string,
  options: { tls: TlsOptions; timeoutMs: number },
): Promise<X509Certificate[]> {
  const address = tlsAddress(url);
  if (address === null) return [];
  const { host, port } = address;
  const { cert, key } = options.tls;
  const pair = cert === undefined || key === undefined ? {} : { cert, key };
  return await new Promise((resolve) => {
    const socket = connectTls({ host, port }, { ...pair, isServerVerified: false }, () => {
      const presented: X509Certificate[] = [];
      for (let link = socket.getPeerX509Certificate(); link; link = link.issuerCertificate)
        presented.push(link);
      resolve(presented);
      socket.destroy();
    });
    socket.setTimeout(options.timeoutMs, () => socket.destroy());
    socket.on("close", () => resolve([]));
  });
}

/** Returns null unless the URL is valid, and uses TLS over TCP. */
export function tlsAddress(url: string): { host: string; port: number } | null {
  try {
    const { security, address } = parseEndpoint(url);
    return security === "tls" && address.kind === "tcp" ? address : null;
  } catch (error) {
    if (error instanceof EndpointError) return null;
    throw error;
  }
}
