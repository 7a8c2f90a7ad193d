/**
 * Detects certificates that work with Go etcd but not with Node, so that they can be rejected at
 * startup.
 */

import { KeyUsage } from "../x509/extensions.ts";
import type { TlsProtocol } from "./context.ts";
import { leafCertificate } from "./credentials.ts";

/** Explains why OpenSSL cannot serve this PEM certificate, or returns null if it can. */
export function servingLimitation(cert: Buffer, { maxVersion }: TlsProtocol): string | null {
  const { publicKey, extensions } = leafCertificate(cert);
  const maySign =
    extensions.keyUsage === 0 || (extensions.keyUsage & KeyUsage.DigitalSignature) > 0;
  if (maySign || publicKey.type === "rsa" || maxVersion !== "TLSv1.2") return null;
  return "with TLS 1.2, an elliptic-curve certificate needs the digitalSignature key usage; reissue it or allow TLS 1.3";
}
