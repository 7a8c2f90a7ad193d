/**
 * Certificates that bear the name of the authority that signed them. Where such a one has no key
 * identifiers, OpenSSL takes it for self-signed and looks no further; Go, which compares the keys,
 * accepts it. Clusters with such certificates exist: whoever made them gave everything one name.
 *
 * What is here answers only for that one error, and only where a trusted authority has signed the
 * certificate itself. OpenSSL has judged everything else of the certificate by then: its time, its
 * key, what it may be used for. The authority, which it has not looked at, is judged here, and
 * refused where anything about it is not understood.
 */

import { X509Certificate } from "node:crypto";
import { type ConnectionOptions, connect, type PeerCertificate, type TLSSocket } from "node:tls";
import { overrideVerifyError } from "../node-internals.ts";

/** OpenSSL's error for a certificate that it takes for self-signed. */
export const TAKEN_FOR_SELF_SIGNED = "DEPTH_ZERO_SELF_SIGNED_CERT";

const usages = { client: "1.3.6.1.5.5.7.3.2", server: "1.3.6.1.5.5.7.3.1" } as const;
const ANY_USAGE = "2.5.29.37.0";
const MIN_RSA_BITS = 2048;

/** Object identifiers as their bytes in hex. */
const trustedSignatures: ReadonlySet<string> = new Set([
  ...["2a864886f70d01010b", "2a864886f70d01010c", "2a864886f70d01010d"], // RSA with SHA-2
  ...["2a8648ce3d040302", "2a8648ce3d040303", "2a8648ce3d040304"], // ECDSA with SHA-2
  "2b6570", // Ed25519
]);
/** Basic constraints, key usage and extended key usage, which are looked at. */
const understood: ReadonlySet<string> = new Set(["551d13", "551d0f", "551d25"]);
const NAME_CONSTRAINTS = "551d1e";

/**
 * Whether one of the trusted authorities has signed this certificate, whatever its name.
 * @param trusted - PEM, one certificate for each element
 * @param role - what the owner of the certificate is in the handshake
 */
export function isSignedByNamesake(
  certificate: X509Certificate,
  trusted: readonly string[],
  role: keyof typeof usages,
  nowMs: number,
): boolean {
  if (!isValid(certificate, nowMs) || !trustedSignatures.has(signatureOf(certificate)))
    return false;
  return trusted.some((pem) => {
    const authority = new X509Certificate(pem);
    return (
      authority.subject === certificate.issuer &&
      // Its name, its key identifier if there is one, and that it may sign certificates.
      certificate.checkIssued(authority) &&
      authority.ca &&
      isValid(authority, nowMs) &&
      allows(authority, usages[role]) &&
      isUnderstood(authority) &&
      isStrong(authority) &&
      certificate.verify(authority.publicKey)
    );
  });
}

/**
 * As `connect` of node:tls, for servers with such certificates as well: Node's own verification asks
 * here before it refuses one. A Node without this inner way goes on refusing.
 * @param options - the authorities are taken from `ca`, beside a secureContext too
 */
export function connectTls(options: ConnectionOptions): TLSSocket {
  const socket = connect(options);
  const { ca } = options;
  if (ca === undefined) return socket;
  overrideVerifyError(socket, (error) => {
    if (error?.code !== TAKEN_FOR_SELF_SIGNED) return error;
    // Not getPeerX509Certificate: Node 20 finds no certificate for its next check after that.
    const { raw } = socket.getPeerCertificate() as Partial<PeerCertificate>;
    if (raw === undefined) return error;
    const certificate = new X509Certificate(raw);
    const trusted = [ca].flat().flatMap((one) => pemCertificates(one));
    return isSignedByNamesake(certificate, trusted, "server", Date.now()) ? null : error;
  });
  return socket;
}

/** The certificates of a file, one for each element. */
export function pemCertificates(file: string | Uint8Array): string[] {
  const text = typeof file === "string" ? file : Buffer.from(file).toString("latin1");
  return [...text.matchAll(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g)].map(
    ([pem]) => pem,
  );
}

function isValid({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo);
}

/** By its extended key usage, which Node calls key usage; none: everything. */
function allows({ keyUsage }: X509Certificate, usage: string): boolean {
  // Node's types leave out that there may be none.
  const allowed = keyUsage as readonly string[] | undefined;
  return allowed === undefined || allowed.includes(usage) || allowed.includes(ANY_USAGE);
}

function isStrong({ publicKey }: X509Certificate): boolean {
  const bits = publicKey.asymmetricKeyDetails?.modulusLength;
  return bits === undefined || bits >= MIN_RSA_BITS;
}

// The parts of a certificate that Node does not tell ---------------------------------------------

interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

const SEQUENCE = 0x30;
const BOOLEAN = 0x01;
const EXTENSIONS = 0xa3;

function isUnderstood(certificate: X509Certificate): boolean {
  const [signed] = elementsOf(elementsOf(certificate.raw)[0]!.content);
  const extensions = elementsOf(signed!.content).find(({ tag }) => tag === EXTENSIONS);
  if (extensions === undefined) return true;
  return elementsOf(elementsOf(extensions.content)[0]!.content).every(({ content }) => {
    const [name, second] = elementsOf(content);
    const id = name!.content.toString("hex");
    const isCritical = second?.tag === BOOLEAN && second.content[0] !== 0;
    return id !== NAME_CONSTRAINTS && (!isCritical || understood.has(id));
  });
}

/** The identifier of the algorithm of its signature. */
function signatureOf(certificate: X509Certificate): string {
  const [, algorithm] = elementsOf(elementsOf(certificate.raw)[0]!.content);
  if (algorithm?.tag !== SEQUENCE) return "";
  return elementsOf(algorithm.content)[0]?.content.toString("hex") ?? "";
}

/** DER, which OpenSSL has parsed before: lengths are right. */
function elementsOf(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length; ) {
    const tag = bytes[at]!;
    let length = bytes[at + 1]!;
    at += 2;
    if (length > 0x7f) {
      const digits = length & 0x7f;
      length = bytes.readUIntBE(at, digits);
      at += digits;
    }
    elements.push({ tag, content: bytes.subarray(at, at + length) });
    at += length;
  }
  return elements;
}
