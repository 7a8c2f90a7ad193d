/** Reads and verifies the certificates that the remote side of a connection presented. */

import type { DetailedPeerCertificate } from "node:tls";
import { type Certificate, parseCertificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import type { Chain } from "../x509/verify.ts";

/**
 * Parses the result of `getPeerCertificate(true)`. Returns null if no certificate was presented.
 *
 * Node returns only one issuer for each certificate: the first whose name and key identifier match.
 * Node also stops when that issuer is the last of the remaining certificates.
 * `getPeerX509Certificate` returns all certificates, but it leaks memory on every call, which would
 * let an unauthenticated client exhaust the process's memory.
 * @throws CertificateError
 */
export function peerChain(peer: Partial<DetailedPeerCertificate> | null): Chain | null {
  const chain: Certificate[] = [];
  // A self-signed certificate is its own `issuerCertificate`.
  const seen = new Set<unknown>();
  for (let link = peer; link?.raw !== undefined && !seen.has(link); ) {
    seen.add(link);
    chain.push(parseCertificate(Buffer.from(link.raw)));
    link = link.issuerCertificate ?? null;
  }
  const [leaf, ...others] = chain;
  return leaf === undefined ? null : [leaf, ...others];
}

/**
 * Runs `verify`. If it throws a CertificateError, adds the prefix that Go's crypto/tls uses to the
 * error message.
 */
export function withTlsPrefix<T>(verify: () => T): T {
  try {
    return verify();
  } catch (cause) {
    if (!(cause instanceof CertificateError)) throw cause;
    const message = `tls: failed to verify certificate: ${cause.message}`;
    throw new CertificateError(message, cause.code, { cause });
  }
}
