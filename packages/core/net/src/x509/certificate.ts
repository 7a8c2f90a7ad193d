/**
 * Parses X.509 certificates (RFC 5280, 4.1) as strictly as Go does.
 *
 * Node's X509Certificate cannot replace this: it exposes neither the encoded names nor key usage
 * bits, name constraints, path lengths or critical flags.
 */

import { isUtf8 } from "node:buffer";
import { CertificateError } from "./certificate-error.ts";
import { DerError, DerValue, Tag } from "./der.ts";
import { type Extensions, parseExtensions } from "./extensions.ts";
import { PublicKey, type SignedData } from "./public-key.ts";

export interface Certificate {
  readonly raw: Buffer;
  /** 1, 2 or 3. */
  readonly version: number;
  readonly serialNumber: bigint;
  /** The encoded name in hexadecimal. Go compares names byte for byte. */
  readonly subject: string;
  readonly issuer: string;
  /** The issuer's last common name; empty if it has none. */
  readonly issuerCommonName: string;
  /** The subject's last common name; empty if it has none. */
  readonly commonName: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly publicKey: PublicKey;
  readonly extensions: Readonly<Extensions>;
  readonly signed: SignedData;
}

const VERSION = 0xa0;
const ISSUER_UNIQUE_ID = 0x81;
const SUBJECT_UNIQUE_ID = 0x82;
const EXTENSIONS = 0xa3;
const COMMON_NAME = "550403";

/** @throws CertificateError */
export function parseCertificate(der: Buffer): Certificate {
  return convertingDerErrors(() => parse(der));
}

/** Reads only the subject, for indexing large CA bundles. @throws CertificateError */
export function parseSubject(der: Buffer): string {
  return convertingDerErrors(() => {
    const fields = new DerValue(der).read(Tag.Sequence);
    fields.optional(VERSION);
    fields.read(Tag.Integer);
    // Skip the signature algorithm, the issuer and the validity.
    for (let i = 0; i < 3; i++) fields.read(Tag.Sequence);
    return fields.read(Tag.Sequence).raw.toString("hex");
  });
}

function convertingDerErrors<T>(read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (!(cause instanceof DerError)) throw cause;
    throw new CertificateError("x509: malformed certificate", "CERT_REJECTED", { cause });
  }
}

function parse(der: Buffer): Certificate {
  const outer = new DerValue(der);
  if (outer.tag !== Tag.Sequence) throw new DerError("not a sequence");
  if (outer.raw.length < der.length) throw new CertificateError("x509: trailing data");
  const fields = outer.read(Tag.Sequence);
  const version = Number(fields.optional(VERSION)?.read(Tag.Integer).toBigInt() ?? 0n) + 1;
  if (version < 1 || version > 3) throw new CertificateError("x509: invalid version");
  const serialNumber = fields.read(Tag.Integer).toBigInt();
  if (serialNumber < 0n) throw new CertificateError("x509: negative serial number");
  const algorithm = fields.read(Tag.Sequence).raw;
  if (!algorithm.equals(outer.read(Tag.Sequence).raw)) {
    throw new CertificateError("x509: inner and outer signature algorithm identifiers don't match");
  }
  const issuer = parseName(fields.read(Tag.Sequence));
  const validity = fields.read(Tag.Sequence);
  const subject = parseName(fields.read(Tag.Sequence));
  const publicKey = new PublicKey(fields.read(Tag.Sequence));
  fields.optional(ISSUER_UNIQUE_ID);
  fields.optional(SUBJECT_UNIQUE_ID);
  const extensions = version === 3 ? fields.optional(EXTENSIONS)?.read(Tag.Sequence) : undefined;
  const signature = outer.read(Tag.BitString).content;
  if (signature[0] !== 0) throw new DerError("the signature has unused bits");
  return {
    raw: der,
    version,
    serialNumber,
    subject: subject.hex,
    issuer: issuer.hex,
    issuerCommonName: issuer.commonName,
    commonName: subject.commonName,
    notBeforeMs: parseTime(validity.next()),
    notAfterMs: parseTime(validity.next()),
    publicKey,
    extensions: parseExtensions(extensions?.rest(Tag.Sequence) ?? []),
    signed: { data: fields.raw, algorithm, signature: signature.subarray(1) },
  };
}

/** Parses a distinguished name. @throws CertificateError, DerError */
export function parseName(name: DerValue): { readonly hex: string; readonly commonName: string } {
  let commonName = "";
  for (const attribute of name.rest(Tag.Set).flatMap((set) => set.rest(Tag.Sequence))) {
    const type = attribute.read(Tag.Oid).hex;
    const value = decodeString(attribute.next());
    if (value === null) {
      throw new CertificateError("x509: invalid RDNSequence: invalid attribute value");
    }
    if (type === COMMON_NAME) commonName = value;
  }
  return { hex: name.raw.toString("hex"), commonName };
}

/** Returns null for an unsupported string type, or characters that the type does not allow. */
function decodeString({ tag, content }: DerValue): string | null {
  const text = content.toString("latin1");
  switch (tag) {
    case Tag.Utf8String:
      return isUtf8(content) ? content.toString("utf8") : null;
    case Tag.PrintableString:
      // Go also tolerates "*" and "&".
      return /^[a-zA-Z\d '()+,\-./:=?*&]*$/.test(text) ? text : null;
    case Tag.Ia5String:
      return content.every((byte) => byte < 0x80) ? text : null;
    case Tag.NumericString:
      return /^[\d ]*$/.test(text) ? text : null;
    case Tag.T61String:
      return text;
    case Tag.BmpString:
      return content.length % 2 === 0 ? Buffer.from(content).swap16().toString("utf16le") : null;
    default:
      return null;
  }
}

function parseTime({ tag, content }: DerValue): number {
  const text = content.toString("latin1");
  if (tag !== Tag.UtcTime && tag !== Tag.GeneralizedTime) throw new DerError("not a time");
  const century = tag === Tag.GeneralizedTime ? "" : text < "50" ? "20" : "19";
  const match = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/.exec(century + text);
  const [, year, month, day, hour, minute, second = "00", zone = ""] = match ?? [];
  const offset = zone.replace(/(\d\d)$/, ":$1");
  const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${offset}`);
  if (match === null || Number.isNaN(timeMs)) throw new DerError("malformed time");
  return timeMs;
}
