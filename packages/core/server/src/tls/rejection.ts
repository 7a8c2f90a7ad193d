/**
 * Error messages and TLS alerts for rejected handshakes. The messages match Go's, because operators
 * search the logs for them.
 */

import { Alert, CertificateError, remoteAlertText } from "@kvorum/net";

export const NO_CERTIFICATE = "tls: client didn't provide a certificate";

/** By Node's error code. */
const GO_TEXTS: { readonly [code: string]: string } = {
  ERR_SSL_HTTP_REQUEST: "tls: first record does not look like a TLS handshake",
  ERR_SSL_WRONG_VERSION_NUMBER: "tls: first record does not look like a TLS handshake",
  ERR_SSL_UNEXPECTED_MESSAGE: "tls: unexpected message",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "tls: oversized record received",
  ERR_SSL_NO_SHARED_CIPHER: "tls: no cipher suite supported by both client and server",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "tls: client offered only unsupported versions",
  ERR_SSL_NO_APPLICATION_PROTOCOL: "tls: client requested unsupported application protocols",
  ERR_TLS_HANDSHAKE_TIMEOUT: "context deadline exceeded",
};

export function handshakeErrorText(error: Error): string {
  const { code, reason, syscall } = error as NodeJS.ErrnoException & { readonly reason?: string };
  const known = remoteAlertText(error) ?? GO_TEXTS[code ?? ""];
  if (known !== undefined) return known;
  if (code === "ECONNRESET") return syscall === "read" ? "connection reset by peer" : "EOF";
  return reason === undefined ? error.message : `tls: ${reason}`;
}

/** The alert that Go sends when it rejects a client certificate with this error. */
export function alertFor(error: unknown, protocol: string | null): number {
  if (error instanceof Error && error.message === NO_CERTIFICATE) {
    return protocol === "TLSv1.3" ? Alert.CertificateRequired : Alert.HandshakeFailure;
  }
  switch (error instanceof CertificateError ? error.code : null) {
    case "UNABLE_TO_VERIFY_LEAF_SIGNATURE":
      return Alert.UnknownCa;
    case "CERT_HAS_EXPIRED":
    case "CERT_NOT_YET_VALID":
      return Alert.CertificateExpired;
    default:
      return Alert.BadCertificate;
  }
}
