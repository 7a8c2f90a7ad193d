/** Reads certificates from files and TLS handshakes. */

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { EndpointError, parseEndpoint, type TlsOptions } from "@kvorum/client";
import { connectTls, pemCertificates } from "@kvorum/net";
import type { CertificateEvidence } from "../../evidence/evidence.ts";

const USAGES = { serverAuth: "1.3.6.1.5.5.7.3.1", clientAuth: "1.3.6.1.5.5.7.3.2" };
const ANY_USAGE = "2.5.29.37.0";

function describe(
  role: CertificateEvidence["role"],
  certificate: X509Certificate,
  host: string | null = null,
): CertificateEvidence {
  // Despite its name, this property lists the extended key usages.
  const usages: readonly string[] = certificate.keyUsage ?? [ANY_USAGE];
  const covers = (name: string) =>
    isIP(name) ? certificate.checkIP(name) : certificate.checkHost(name, { subject: "never" });
  return {
    role,
    subject: certificate.subject?.replaceAll("\n", ", ") ?? "A certificate without a subject",
    notBeforeMs: Date.parse(certificate.validFrom),
    notAfterMs: Date.parse(certificate.validTo),
    uncoveredHost: host !== null && covers(host) === undefined ? host : null,
    alternativeNames: certificate.subjectAltName ?? "",
    missingUsages: Object.entries(USAGES)
      .filter(([, oid]) => !usages.includes(oid) && !usages.includes(ANY_USAGE))
      .map(([name]) => name),
  };
}

/**
 * Returns two certificates: the client certificate, and the CA certificate with the latest expiry.
 * Other CA certificates are ignored, because a bundle may still contain old ones during a rotation.
 */
export function localCertificates({ cert, ca }: TlsOptions): CertificateEvidence[] {
  const read = (role: "client" | "CA", pem: Uint8Array | undefined) =>
    pemCertificates(pem ?? "").map((der) => describe(role, new X509Certificate(der)));
  const cas = read("CA", ca).sort((a, b) => b.notAfterMs - a.notAfterMs);
  return [...read("client", cert).slice(0, 1), ...cas.slice(0, 1)];
}

/**
 * Returns the certificate that an `https` URL presents, or nothing if the handshake fails. The
 * certificate is not verified, because invalid certificates are the most important to report. No
 * request is sent.
 */
export async function presentedCertificate(
  role: "server" | "peer",
  url: string,
  options: { tls: TlsOptions; timeoutMs: number },
): Promise<CertificateEvidence[]> {
  const address = tlsAddress(url);
  if (address === null) return [];
  const { host, port } = address;
  const { cert, key } = options.tls;
  const pair = cert === undefined || key === undefined ? {} : { cert, key };
  const der = await new Promise<Buffer | undefined>((resolve) => {
    const socket = connectTls({ host, port }, { ...pair, isServerVerified: false }, () => {
      resolve(socket.getPeerCertificate().raw);
      socket.destroy();
    });
    socket.setTimeout(options.timeoutMs, () => socket.destroy());
    socket.on("close", () => resolve(undefined));
  });
  return der === undefined ? [] : [describe(role, new X509Certificate(der), host)];
}

function tlsAddress(url: string): { host: string; port: number } | null {
  try {
    const { security, address } = parseEndpoint(url);
    return security === "tls" && address.kind === "tcp" ? address : null;
  } catch (error) {
    if (error instanceof EndpointError) return null;
    throw error;
  }
}
