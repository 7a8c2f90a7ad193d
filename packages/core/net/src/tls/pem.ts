/** PEM (RFC 7468), read with the rules of Go's encoding/pem. */

export interface PemBlock {
  readonly label: string;
  /** Whether the block has RFC 1421 headers, as a key encrypted by `openssl genrsa` does. */
  readonly hasHeaders: boolean;
  readonly der: Buffer;
}

export const CERTIFICATE = "CERTIFICATE";

/**
 * Both markers must start a line, so a block that is indented or commented out is skipped. Unlike
 * in Go, a UTF-8 byte order mark may precede a block.
 */
const BLOCK =
  /(?<=^|\n)(?:\xEF\xBB\xBF|\uFEFF)?-----BEGIN ([^\n-]+)-----[ \t\r]*\n((?:[^\n:]+:[^\n]*\n)*)([A-Za-z\d+/= \t\r\n]*)(?<=\n)-----END \1-----[ \t\r]*(?=\n|$)/g;

/** Returns the well-formed blocks. Text between blocks is ignored. */
export function pemBlocks(input: string | Uint8Array): PemBlock[] {
  const text = typeof input === "string" ? input : Buffer.from(input).toString("latin1");
  return [...text.matchAll(BLOCK)].map(([, label, headers, base64]) => ({
    label: label!,
    hasHeaders: headers !== "",
    der: Buffer.from(base64!, "base64"),
  }));
}

/**
 * Returns the DER of every certificate block. Also accepts OpenSSL's old label, which is still in
 * use.
 */
export function pemCertificates(input: string | Uint8Array): Buffer[] {
  return pemBlocks(input)
    .filter(({ label }) => label === CERTIFICATE || label === "X509 CERTIFICATE")
    .map(({ der }) => der);
}

export function encodePem(label: string, der: Buffer): string {
  const lines = der.toString("base64").replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

export function encodeCertificates(certificates: readonly Buffer[]): Buffer {
  return Buffer.from(certificates.map((der) => encodePem(CERTIFICATE, der)).join(""));
}
