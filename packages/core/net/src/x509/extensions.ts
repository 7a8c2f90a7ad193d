/** Parses the certificate extensions that affect verification (RFC 5280, 4.2). */

import { isIP } from "node:net";
import { quoteText } from "@kvorum/base";
import { CertificateError } from "./certificate-error.ts";
import { type DerValue, Tag } from "./der.ts";
import {
  type GeneralNames,
  isWellFormedDomain,
  parseGeneralNames,
  uriHost,
} from "./general-names.ts";

export interface NameConstraints {
  readonly permitted: GeneralNames;
  readonly excluded: GeneralNames;
}

/** Object identifiers are hexadecimal DER content. A limit that is absent is Infinity. */
export interface Extensions {
  basicConstraints: { readonly isCa: boolean; readonly maxPathLength: number } | null;
  /**
   * The first 16 key usage bits, with `digitalSignature` as the most significant bit. 0 if key
   * usage is unrestricted.
   */
  keyUsage: number;
  /** Empty if unrestricted. */
  extendedKeyUsages: readonly string[];
  alternativeNames: GeneralNames;
  /** The encoded subject alternative names in hexadecimal; null without the extension. */
  rawAlternativeNames: string | null;
  nameConstraints: NameConstraints | null;
  policies: readonly string[];
  policyMappings: readonly { readonly from: string; readonly to: string }[];
  requireExplicitPolicy: number;
  inhibitPolicyMapping: number;
  inhibitAnyPolicy: number;
  hasUnhandledCritical: boolean;
}

export const KeyUsage = { DigitalSignature: 0x8000, CertSign: 0x0400 } as const;

/** Go rejects a certificate that marks one of these as critical. */
const NEVER_CRITICAL: ReadonlyMap<string, string> = new Map([
  ["551d0e", "subject key identifier"],
  ["551d23", "authority key identifier"],
  ["2b06010505070101", "authority info access"],
]);

/** @throws CertificateError, DerError */
export function parseExtensions(list: readonly DerValue[]): Extensions {
  const result: Extensions = {
    basicConstraints: null,
    keyUsage: 0,
    extendedKeyUsages: [],
    alternativeNames: parseGeneralNames([]),
    rawAlternativeNames: null,
    nameConstraints: null,
    policies: [],
    policyMappings: [],
    requireExplicitPolicy: Infinity,
    inhibitPolicyMapping: Infinity,
    inhibitAnyPolicy: Infinity,
    hasUnhandledCritical: false,
  };
  const seen = new Set<string>();
  for (const extension of list) {
    const oid = extension.read(Tag.Oid).hex;
    const isCritical = extension.optional(Tag.Boolean)?.toBoolean() ?? false;
    if (seen.has(oid)) throw new CertificateError("x509: certificate contains duplicate extension");
    seen.add(oid);
    if (isCritical && NEVER_CRITICAL.has(oid)) {
      throw new CertificateError(`x509: ${NEVER_CRITICAL.get(oid)} incorrectly marked critical`);
    }
    const isHandled = parseExtension(oid, extension.read(Tag.OctetString), result);
    if (isCritical && !isHandled) result.hasUnhandledCritical = true;
  }
  return result;
}

/**
 * Stores one extension in `result`. Returns false if any part of the extension cannot be enforced.
 */
function parseExtension(oid: string, value: DerValue, result: Extensions): boolean {
  const sequence = (): DerValue => value.read(Tag.Sequence);
  switch (oid) {
    case "551d0f": {
      const [, high = 0, low = 0] = value.read(Tag.BitString).content;
      result.keyUsage = (high << 8) | (low & 0x80);
      return true;
    }
    case "551d11": {
      const values = sequence().rest();
      result.alternativeNames = parseAlternativeNames(values);
      result.rawAlternativeNames = value.hex;
      return values.length > result.alternativeNames.otherCount;
    }
    case "551d13": {
      const fields = sequence();
      const isCa = fields.optional(Tag.Boolean)?.toBoolean() ?? false;
      result.basicConstraints = { isCa, maxPathLength: limit(fields.optional(Tag.Integer)) };
      return true;
    }
    case "551d1e": {
      result.nameConstraints = parseNameConstraints(sequence());
      const { permitted, excluded } = result.nameConstraints;
      return permitted.otherCount + excluded.otherCount === 0;
    }
    case "551d1f":
      // CRL distribution points. Go parses them but never fetches a CRL.
      sequence().rest(Tag.Sequence);
      return true;
    case "551d20":
      result.policies = sequence()
        .rest(Tag.Sequence)
        .map((policy) => policy.read(Tag.Oid).hex);
      if (new Set(result.policies).size < result.policies.length) {
        throw new CertificateError("x509: invalid certificate policies");
      }
      return true;
    case "551d21":
      result.policyMappings = sequence()
        .rest(Tag.Sequence)
        .map((pair) => ({ from: pair.read(Tag.Oid).hex, to: pair.read(Tag.Oid).hex }));
      return true;
    case "551d24": {
      const fields = sequence();
      result.requireExplicitPolicy = limit(fields.optional(0x80));
      result.inhibitPolicyMapping = limit(fields.optional(0x81));
      return true;
    }
    case "551d25":
      result.extendedKeyUsages = sequence()
        .rest(Tag.Oid)
        .map(({ hex }) => hex);
      return true;
    case "551d36":
      result.inhibitAnyPolicy = limit(value.read(Tag.Integer));
      return true;
    default:
      return false;
  }
}

function limit(value: DerValue | null): number {
  const count = value === null ? Infinity : Number(value.toBigInt());
  if (count < 0) throw new CertificateError("x509: negative limit in a constraints extension");
  return count;
}

function parseAlternativeNames(values: readonly DerValue[]): GeneralNames {
  const names = parseGeneralNames(values);
  for (const { length } of names.ipAddresses) {
    if (length !== 4 && length !== 16) {
      throw new CertificateError(`x509: cannot parse IP address of length ${length}`);
    }
  }
  for (const uri of names.uris) {
    if (/[^ -~]/.test(uri) || !isWellFormedDomain(uriHost(uri))) {
      throw new CertificateError(`x509: cannot parse URI ${quoteText(uri)}`);
    }
  }
  return names;
}

function parseNameConstraints(fields: DerValue): NameConstraints {
  const subtrees = (tag: number): DerValue[] =>
    (fields.optional(tag)?.rest(Tag.Sequence) ?? []).map((subtree) => subtree.next());
  const [permitted, excluded] = [subtrees(0xa0), subtrees(0xa1)];
  const all = parseGeneralNames([...permitted, ...excluded]);
  const domains = [...all.dnsNames, ...all.uris, ...all.emails];
  const isValid =
    !fields.hasNext &&
    permitted.length + excluded.length > 0 &&
    domains.every((domain) => isWellFormedDomain(domain.replace(/^\./, ""))) &&
    all.uris.every((domain) => isIP(domain) === 0) &&
    all.ipAddresses.every(isNetwork);
  if (!isValid) throw new CertificateError("x509: invalid NameConstraints extension");
  return { permitted: parseGeneralNames(permitted), excluded: parseGeneralNames(excluded) };
}

/** Whether the bytes are an address followed by a contiguous mask. */
function isNetwork(bytes: Buffer): boolean {
  if (bytes.length !== 8 && bytes.length !== 32) return false;
  const mask = [...bytes.subarray(bytes.length / 2)];
  return /^1*0*$/.test(mask.map((byte) => byte.toString(2).padStart(8, "0")).join(""));
}
