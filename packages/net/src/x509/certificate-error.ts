/**
 * The error codes that Node uses for the same conditions, so that callers can handle Node's errors
 * and CertificateError alike.
 */
export type CertificateErrorCode =
  | "CERT_HAS_EXPIRED"
  | "CERT_NOT_YET_VALID"
  | "CERT_REJECTED"
  | "ERR_TLS_CERT_ALTNAME_INVALID"
  | "INVALID_PURPOSE"
  | "UNABLE_TO_VERIFY_LEAF_SIGNATURE";

/** A certificate is malformed or failed verification. The message is Go's, if Go has one. */
export class CertificateError extends Error {
  override readonly name = "CertificateError";
  readonly code: CertificateErrorCode;

  constructor(
    message: string,
    code: CertificateErrorCode = "CERT_REJECTED",
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.code = code;
  }
}
