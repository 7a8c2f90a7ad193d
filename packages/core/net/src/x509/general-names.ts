/** The names in subject alternative name and name constraints extensions (RFC 5280, 4.2.1.6). */

import { isIP } from "node:net";
import { CertificateError } from "./certificate-error.ts";
import type { DerValue } from "./der.ts";

export interface GeneralNames {
  readonly dnsNames: readonly string[];
  /** 4 or 16 bytes each. In a name constraint, each address is followed by its mask. */
  readonly ipAddresses: readonly Buffer[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  /** How many names have another type, such as a directory name. */
  readonly otherCount: number;
}

const EMAIL = 0x81;
const DNS_NAME = 0x82;
const URI = 0x86;
const IP_ADDRESS = 0x87;
const IPV4_MAPPED_PREFIX = "00000000000000000000ffff";

/** @throws CertificateError if a name is not ASCII */
export function parseGeneralNames(values: readonly DerValue[]): GeneralNames {
  const contents = (tag: number): Buffer[] =>
    values.filter((value) => value.tag === tag).map((value) => value.content);
  const strings = (tag: number, type: string): string[] =>
    contents(tag).map((bytes) => {
      if (bytes.some((byte) => byte > 0x7f)) {
        throw new CertificateError(`x509: SAN ${type} is malformed`);
      }
      return bytes.toString("latin1");
    });
  return {
    dnsNames: strings(DNS_NAME, "dNSName"),
    ipAddresses: contents(IP_ADDRESS),
    emails: strings(EMAIL, "rfc822Name"),
    uris: strings(URI, "uniformResourceIdentifier"),
    otherCount: values.filter(({ tag }) => ![EMAIL, DNS_NAME, URI, IP_ADDRESS].includes(tag))
      .length,
  };
}

/** Whether the name consists of non-empty labels of printable ASCII. The empty name is valid. */
export function isWellFormedDomain(name: string): boolean {
  return name === "" || name.split(".").every((label) => /^[!-~]+$/.test(label));
}

/** The host of a URI in lower case, without the port; empty if the URI has no authority. */
export function uriHost(uri: string): string {
  const authority = /^(?:[a-z][a-z\d+.-]*:)?\/\/([^/?#]*)/i.exec(uri)?.[1] ?? "";
  return authority
    .slice(authority.lastIndexOf("@") + 1)
    .replace(/:\d*$/, "")
    .toLowerCase();
}

/** Formats 4 or 16 bytes canonically. An IPv4-mapped address is formatted as IPv4. */
export function formatIp(bytes: Buffer): string {
  const hex = bytes.toString("hex");
  if (bytes.length === 4 || hex.startsWith(IPV4_MAPPED_PREFIX)) return bytes.subarray(-4).join(".");
  return compressIpv6(hex.replace(/.{4}(?!$)/g, "$&:"));
}

/** Rewrites an IP address in the format of `formatIp`; null if `text` is not an address. */
export function canonicalIp(text: string): string | null {
  const address = text.replace(/^\[(.*)\]$/, "$1").replace(/%.*$/, "");
  const family = isIP(address);
  if (family !== 6) return family === 4 ? address : null;
  const compressed = compressIpv6(address);
  const mapped = /^::ffff:(\w+):(\w+)$/.exec(compressed);
  if (mapped === null) return compressed;
  return formatIp(Buffer.from(mapped[1]!.padStart(4, "0") + mapped[2]!.padStart(4, "0"), "hex"));
}

function compressIpv6(address: string): string {
  return new URL(`http://[${address}]`).hostname.slice(1, -1);
}
