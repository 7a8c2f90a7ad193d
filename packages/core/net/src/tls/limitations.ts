/**
 * Detects certificates that work with Go etcd but not with Node, so that they can be rejected at
 * startup.
 */

import { X509Certificate } from "node:crypto";
import { parseCertificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { KeyUsage } from "../x509/extensions.ts";
import { TrustStore } from "../x509/trust-store.ts";
import { type Chain, type VerifyOptions, verifyChain } from "../x509/verify.ts";
import type { TlsProtocol } from "./context.ts";
import { leafCertificate } from "./credentials.ts";
import { pemCertificates } from "./pem.ts";

/** Explains why OpenSSL cannot serve this PEM certificate, or returns null if it can. */
export function servingLimitation(cert: Buffer, { maxVersion }: TlsProtocol): string | null {
  const { publicKey, extensions } = leafCertificate(cert);
  const maySign =
    extensions.keyUsage === 0 || (extensions.keyUsage & KeyUsage.DigitalSignature) > 0;
  if (maySign || publicKey.type === "rsa" || maxVersion !== "TLSv1.2") return null;
  return "with TLS 1.2, an elliptic-curve certificate needs the digitalSignature key usage; reissue it or allow TLS 1.3";
}

/**
 * Explains why a Kvorum process that trusts `ca` would reject a PEM chain that Go accepts. Returns
 * null if Kvorum and Go agree. See `peerChain` for the cause of the difference.
 */
export function chainLimitation(
  { cert, ca }: { readonly cert: Buffer; readonly ca: Buffer },
  { role, nowMs }: Omit<VerifyOptions, "trusted">,
): string | null {
  const [leaf, ...others] = pemCertificates(cert).map((der) => new X509Certificate(der));
  const visible = [leaf!];
  for (const current of visible) {
    const remaining = others.filter((other) => !visible.includes(other));
    const issuer = remaining.find((other) => current.checkIssued(other));
    if (issuer !== undefined) visible.push(issuer);
    if (issuer === remaining.at(-1)) break;
  }
  if (visible.length > others.length) return null;
  const trusted = new TrustStore(pemCertificates(ca));
  const isValid = (intermediates: readonly X509Certificate[]): boolean => {
    const parsed = intermediates.map(({ raw }) => parseCertificate(raw));
    const chain: Chain = [parseCertificate(leaf!.raw), ...parsed];
    try {
      verifyChain(chain, { trusted, role, nowMs });
      return true;
    } catch (error) {
      if (error instanceof CertificateError) return false;
      throw error;
    }
  };
  if (isValid(visible.slice(1)) || !isValid(others)) return null;
  return (
    "the chain needs an intermediate CA that Node.js does not find; list each certificate directly " +
    "after the one that it issued, or add it to the trusted CA file"
  );
}
