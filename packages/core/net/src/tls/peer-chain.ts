/** Reads and verifies the certificates that the remote side of a connection presented. */

import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { type Certificate, parseCertificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { type Chain, type VerifyOptions, verifyChain } from "../x509/verify.ts";

/**
 * `getPeerX509Certificate` leaks the intermediates that it returns. It is no longer called once it
 * has returned this many bytes, so that unauthenticated clients cannot exhaust the memory.
 */
const MAX_LEAKED_BYTES = 4 << 20;

let leakedBytes = 0;
/** All intermediates of chains that were accepted with them, by the last one that Node linked. */
const completions = new Map<string, readonly Certificate[]>();

/**
 * Verifies the certificates that the remote side presented, in any order, and returns them. Returns
 * null if it presented none.
 * @throws CertificateError
 */
export function verifyPeer(socket: TLSSocket, options: VerifyOptions): Chain | null {
  const linked = peerChain(socket.getPeerCertificate(true));
  if (linked === null) return null;
  const [leaf] = linked;
  const error = failureOf(linked, options);
  if (error === null) return linked;
  // Node omits certificates only after it has linked at least one intermediate.
  if (linked.length === 1) throw error;
  const key = linked.at(-1)!.raw.toString("latin1");
  const cached: Chain = [leaf, ...(completions.get(key) ?? [])];
  if (cached.length > 1 && failureOf(cached, options) === null) return cached;
  if (leakedBytes > MAX_LEAKED_BYTES) throw error;
  const presented = presentedCertificates(socket).map((der) => parseCertificate(der));
  const intermediates = presented.filter(({ raw }) => !raw.equals(leaf.raw));
  if (intermediates.length < linked.length) throw error;
  verifyChain([leaf, ...intermediates], options);
  completions.set(key, intermediates);
  return [leaf, ...intermediates];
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

function presentedCertificates(socket: TLSSocket): Buffer[] {
  const presented: Buffer[] = [];
  for (let link = socket.getPeerX509Certificate(); link; link = link.issuerCertificate) {
    presented.push(link.raw);
    leakedBytes += link.raw.length;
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
