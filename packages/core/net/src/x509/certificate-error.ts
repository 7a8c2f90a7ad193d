/**
 * The codes of CertificateError. Node uses the same codes for the same conditions, so callers can
 * handle both kinds of error in the same way.
 */
export type CertificateErrorCode =
  | "CERT_HAS_EXPIRED"
  | "CERT_NOT_YET_VALID"
  | "CERT_REJECTED"
  | "ERR_TLS_CERT_ALTNAME_INVALID"
  | "INVALID_PURPOSE"
  | "UNABLE_TO_VERIFY_LEAF_SIGNATURE";

/**
 * A certificate is malformed or failed verification. If Go reports the same error, the message
 * matches Go's.
 */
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
