/** Builds the certificate chain that the local side of a connection presents. */

import { type Certificate, parseCertificate } from "../x509/certificate.ts";
import { TrustStore } from "../x509/trust-store.ts";
import { encodeCertificates, pemCertificates } from "./pem.ts";

/**
 * Returns `cert` with each certificate directly after the one that it issued, followed by any
 * unrelated certificates. An intermediate CA that `cert` lacks is taken from `ca`. Roots are not
 * added, because the remote side must already have them.
 * @throws CertificateError
 */
export function localChain(cert: string | Uint8Array, ca: string | Uint8Array = ""): Buffer {
  const [leaf, ...others] = pemCertificates(cert).map((der) => parseCertificate(der));
  if (leaf === undefined) return Buffer.from(cert);
  const known = new TrustStore(pemCertificates(ca));
  const chain = [leaf];
  for (const current of chain) {
    if (isIssuer(current, current)) break;
    const isNext = (candidate: Certificate): boolean =>
      isIssuer(candidate, current) && !chain.includes(candidate);
    const listed = others.find(isNext);
    const candidates = listed === undefined ? known.withSubject(current.issuer).filter(isNext) : [];
    if (candidates.some((candidate) => isIssuer(candidate, candidate))) break;
    // During a renewal, the CA file has several versions of an intermediate.
    const next = listed ?? candidates.sort((a, b) => b.notAfterMs - a.notAfterMs)[0];
    if (next !== undefined) chain.push(next);
  }
  return encodeCertificates([...new Set([...chain, ...others])].map(({ raw }) => raw));
}

/** Whether `issuer` has signed the certificate. Validity and constraints are not checked. */
export function isIssuer(issuer: Certificate, { issuer: name, signed }: Certificate): boolean {
  return issuer.subject === name && issuer.publicKey.signatureProblem(signed) === null;
}
