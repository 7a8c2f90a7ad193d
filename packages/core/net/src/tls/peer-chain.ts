/** Reads and verifies the certificates that the remote side of a connection presented. */

import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { type Certificate, parseCertificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { type Chain, type VerifyOptions, verifyChain } from "../x509/verify.ts";

export type PeerSocket = Pick<TLSSocket, "getPeerCertificate" | "getPeerX509Certificate">;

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
  const presented = presentedCertificates(socket);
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

function presentedCertificates(socket: PeerSocket): Buffer[] {
  const presented: Buffer[] = [];
  for (let link = socket.getPeerX509Certificate(); link; link = link.issuerCertificate) {
    presented.push(link.raw);
  }
  return presented;
}

/**
 * Parses the result of `getPeerCertificate(true)`. Returns null if no certificate was presented.
 *
 * Node links only one issuer to each certificate: the first whose name and key identifier match.
 * Node also stops when that issuer is the last of the remaining certificates.
 * @throws CertificateError
 */
export function peerChain(peer: Partial<DetailedPeerCertificate> | null): Chain | null {
  const chain: Certificate[] = [];
  // A self-signed certificate is its own `issuerCertificate`.
  const seen = new Set<unknown>();
  for (let link = peer; link?.raw !== undefined && !seen.has(link);) {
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
