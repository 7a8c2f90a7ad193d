/** Validates CA bundles, certificates and keys before any connection uses them. */

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { type Certificate, parseCertificate, parseSubject } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { Tag } from "../x509/der.ts";
import { encodeCertificates, pemBlocks, pemCertificates } from "./pem.ts";

/** A CA bundle, certificate or key cannot be read or used. The message names the input. */
export class TlsInputError extends Error {
  override readonly name = "TlsInputError";
}

export interface TlsInput {
  /** The file or option that error messages refer to. */
  readonly name: string;
  readonly bytes: Buffer;
}

/** Canonical PEM, which every TLS implementation reads in the same way. */
export interface KeyPair {
  /** The leaf, followed by its intermediates. */
  readonly cert: Buffer;
  readonly key: Buffer;
}

/**
 * Returns the certificates of a PEM bundle as canonical PEM. Other blocks are ignored.
 * @param options - isLenient: tolerate certificates that are well-formed but that Go cannot parse.
 *   Some public bundles contain such certificates. They are not trusted.
 * @throws TlsInputError
 */
export function parseCaBundle(input: TlsInput, { isLenient = false } = {}): Buffer {
  const certificates = certificatesOf(input, "no certificate");
  for (const der of certificates) {
    naming(input, () => (isLenient ? parseSubject(der) : parseCertificate(der)));
  }
  return encodeCertificates(certificates);
}

/** Checks that the PEM key belongs to the first PEM certificate. @throws TlsInputError */
export function parseKeyPair(cert: TlsInput, key: TlsInput): KeyPair {
  const chain = certificatesOf(cert, "tls: failed to find any PEM data in certificate input");
  const [leaf] = chain.map((der) => naming(cert, () => parseCertificate(der)));
  const { problem } = leaf!.publicKey;
  if (problem !== null) throw inputError(problem, cert);
  const privateKey = privateKeyOf(key);
  let isMatch: boolean;
  try {
    isMatch = new X509Certificate(leaf!.raw).checkPrivateKey(privateKey);
  } catch (cause) {
    throw inputError("x509: malformed certificate", cert, cause);
  }
  if (!isMatch) {
    throw new TlsInputError(
      `tls: private key does not match public key: ${key.name} is not the key of the first certificate in ${cert.name}`,
    );
  }
  const pem = privateKey.export({ type: "pkcs8", format: "pem" });
  return { cert: encodeCertificates(chain), key: Buffer.from(pem) };
}

/** The first certificate of a PEM chain. @throws CertificateError */
export function leafCertificate(pem: string | Uint8Array): Certificate {
  return parseCertificate(pemCertificates(pem)[0] ?? Buffer.alloc(0));
}

/** Decodes a PKCS #8, PKCS #1 or SEC 1 key. Like Go, this does not rely on the PEM label. */
export function decodePrivateKey(der: Buffer): KeyObject | null {
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return createPrivateKey({ key: der, format: "der", type });
    } catch {
      // Try the next format.
    }
  }
  return null;
}

function certificatesOf(input: TlsInput, ifNone: string): Buffer[] {
  const certificates = pemCertificates(input.bytes);
  if (certificates.length === 0) throw missingBlock(ifNone, input);
  return certificates;
}

/** Returns the first private key in a PEM file. @throws TlsInputError */
export function privateKeyOf(input: TlsInput): KeyObject {
  const block = pemBlocks(input.bytes).find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) {
    throw missingBlock("tls: failed to find any PEM data in key input", input);
  }
  const isEncrypted = block.hasHeaders || block.label.startsWith("ENCRYPTED");
  const key = isEncrypted ? null : decodePrivateKey(block.der);
  if (key !== null) return key;
  const hint = isEncrypted ? ": the key is encrypted; decrypt it with `openssl pkey`" : "";
  throw new TlsInputError(`tls: failed to parse private key in ${input.name}${hint}`);
}

function missingBlock(problem: string, { name, bytes }: TlsInput): TlsInputError {
  const hint = formatHint(bytes);
  return new TlsInputError(`${problem} in ${name}${hint === null ? "" : `: ${hint}`}`);
}

/** Returns a hint about a common mistake that explains why a file lacks the expected PEM block. */
function formatHint(bytes: Buffer): string | null {
  if (/^(fffe|feff)/.test(bytes.toString("hex", 0, 2))) return "it is UTF-16; save it as ASCII";
  if (looksLikeDer(bytes)) return "it is DER or PKCS #12; convert it to PEM";
  const labels = new Set(pemBlocks(bytes).map(({ label }) => label));
  if (labels.size > 0) return `it contains only ${[...labels].join(", ")}`;
  if (!bytes.includes("-----BEGIN")) return null;
  return "the PEM block is truncated, or its BEGIN and END markers are not on lines of their own";
}

/**
 * Guesses whether the bytes are DER. Checking the sequence tag is not enough, because a sequence
 * with a short length looks like text that starts with "0".
 */
export function looksLikeDer(bytes: Buffer): boolean {
  return bytes[0] === Tag.Sequence && (bytes[1]! > 0x80 || bytes[1] === bytes.length - 2);
}

function naming<T>(input: TlsInput, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw cause instanceof CertificateError ? inputError(cause.message, input, cause) : cause;
  }
}

function inputError(problem: string, { name }: TlsInput, cause?: unknown): TlsInputError {
  return new TlsInputError(`${problem} in ${name}`, { cause });
}
