/** Reads and verifies the certificates that the remote side of a connection presented. */

import { type Certificate, parseCertificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { type Chain, type VerifyOptions, verifyChain } from "../x509/verify.ts";

interface CertificateLink {
  readonly raw?: Buffer;
  readonly issuerCertificate?: CertificateLink | undefined;
}

/** The methods of a TLS socket that return the remote side's certificates. */
export interface PeerSocket {
  getPeerCertificate(detailed: true): CertificateLink | null;
  getPeerX509Certificate(): CertificateLink | undefined;
}

/** The results of a `PeerSocket` in DER, which can be sent to another thread. */
export interface PeerCopies {
  readonly linked: readonly Uint8Array[];
  readonly presented: readonly Uint8Array[];
}

export function copyPeerCertificates(socket: PeerSocket): PeerCopies {
  const linked = certificatesOf(socket.getPeerCertificate(true));
  return { linked, presented: certificatesOf(socket.getPeerX509Certificate()) };
}

export function peerFromCopies({ linked, presented }: PeerCopies): PeerSocket {
  const link = (certificates: readonly Uint8Array[]): CertificateLink | undefined =>
    certificates.reduceRight<CertificateLink | undefined>(
      (issuerCertificate, der) => ({ raw: Buffer.from(der), issuerCertificate }),
      undefined,
    );
  return {
    getPeerCertificate: () => link(linked) ?? null,
    getPeerX509Certificate: () => link(presented),
  };
}

/**
 * Verifies the certificates that the remote side presented, in any order, and returns them. Returns
 * null if it presented none.
 * @throws CertificateError
 */
export function verifyPeer(socket: PeerSocket, options: VerifyOptions): Chain | null {
  const linked = peerChain(socket.getPeerCertificate(true));
  if (linked === null) return null;
  const error = failureOf(linked, options);
  if (error === null) return linked;
  const presented = certificatesOf(socket.getPeerX509Certificate());
  if (presented.every((der) => linked.some(({ raw }) => raw.equals(der)))) throw error;
  const chain = chainOf(linked[0], presented);
  verifyChain(chain, options);
  return chain;
}

function chainOf(leaf: Certificate, presented: readonly Buffer[]): Chain {
  const others = presented.filter((der) => !der.equals(leaf.raw));
  return [leaf, ...others.map((der) => parseCertificate(der))];
}

function failureOf(chain: Chain, options: VerifyOptions): CertificateError | null {
  try {
    verifyChain(chain, options);
    return null;
  } catch (error) {
    if (error instanceof CertificateError) return error;
    throw error;
  }
}

function certificatesOf(first: CertificateLink | null | undefined): Buffer[] {
  const certificates: Buffer[] = [];
  // A self-signed certificate is its own `issuerCertificate`.
  const seen = new Set<CertificateLink>();
  for (
    let link = first;
    link?.raw !== undefined && !seen.has(link);
    link = link.issuerCertificate
  ) {
    seen.add(link);
    certificates.push(link.raw);
  }
  return certificates;
}

/**
 * Parses the result of `getPeerCertificate(true)`. Returns null if no certificate was presented.
 *
 * Node links only one issuer to each certificate: the first whose name and key identifier match.
 * Node also stops when that issuer is the last of the remaining certificates.
 * @throws CertificateError
 */
export function peerChain(peer: CertificateLink | null): Chain | null {
  const [leaf, ...others] = certificatesOf(peer).map((der) => parseCertificate(Buffer.from(der)));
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
