/** Matches a certificate against a host. As in Go, the common name is never consulted. */

import type { Certificate } from "./certificate.ts";
import { CertificateError } from "./certificate-error.ts";
import { canonicalIp, formatIp } from "./general-names.ts";

const HOST_NAME = /^\w[\w-]*(\.\w[\w-]*)*$/;

/** Whether a subject alternative name covers `host`, a DNS name or an IP address. */
export function matchesHost({ extensions }: Certificate, host: string): boolean {
  const { dnsNames, ipAddresses } = extensions.alternativeNames;
  const address = canonicalIp(host);
  if (address !== null) return ipAddresses.some((bytes) => formatIp(bytes) === address);
  return dnsNames.some((pattern) => matchesPattern(pattern, host));
}

/** Go's error for a certificate that does not cover `host`. */
export function hostMismatch(certificate: Certificate, host: string): CertificateError {
  return new CertificateError(
    `x509: ${describe(certificate, host)}`,
    "ERR_TLS_CERT_ALTNAME_INVALID",
  );
}

/** A wildcard must be the whole first label, and it matches exactly one label. */
function matchesPattern(anyCasePattern: string, anyCaseHost: string): boolean {
  const pattern = lowerAscii(anyCasePattern);
  const host = lowerAscii(anyCaseHost);
  if (pattern === host) return host !== "" && host !== ".";
  const name = host.replace(/\.$/, "");
  if (!HOST_NAME.test(name)) return false;
  return pattern === name || (name.includes(".") && pattern === name.replace(/^[^.]+/, "*"));
}

function lowerAscii(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

function describe({ extensions, commonName }: Certificate, host: string): string {
  const { dnsNames, ipAddresses } = extensions.alternativeNames;
  if (extensions.rawAlternativeNames === null && matchesPattern(commonName, host)) {
    return "certificate relies on legacy Common Name field, use SANs instead";
  }
  const isAddress = canonicalIp(host) !== null;
  const names = isAddress ? ipAddresses.map(formatIp) : dnsNames;
  if (names.length > 0) {
    // Replace unprintable characters, because the names come from the remote side and may be
    // printed to a terminal.
    return `certificate is valid for ${names.join(", ").replace(/[^ -~]/g, "?")}, not ${host}`;
  }
  return isAddress
    ? `cannot validate certificate for ${host} because it doesn't contain any IP SANs`
    : `certificate is not valid for any names, but wanted to match ${host}`;
}
