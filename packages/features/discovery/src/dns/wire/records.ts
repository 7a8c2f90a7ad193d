/**
 * Resource records in wire format. A record is encoded once, without its owner name, and copied
 * into each response after a compression pointer. Names in the data are never compressed.
 */

import { isIP } from "node:net";
import { type Answer, encode, type SoaData, type SrvData } from "dns-packet";
import { HEADER_BYTES } from "./query.ts";

/** The bytes of type, class, TTL and data length that precede the data. */
const DATA_OFFSET = 10;
/** An SRV record has priority, weight and port, of two bytes each, and then the target. */
const SRV_WEIGHT_OFFSET = DATA_OFFSET + 2;
const SRV_TARGET_OFFSET = DATA_OFFSET + 6;
const MAX_NAME_LENGTH = 253;
const MAX_STRING_BYTES = 255;
/** The maximum size of a TXT record's text. It leaves space for the rest of the message. */
const MAX_TEXT_BYTES = 64_000;

export interface DnsRecord {
  /** Everything after the owner name. */
  readonly bytes: Uint8Array;
  /** Null unless the data ends with a domain name. */
  readonly target: Target | null;
}

export interface Target {
  /** In lower case, without a trailing dot. */
  readonly name: string;
  /** The position of the name in `DnsRecord.bytes`. */
  readonly offset: number;
  /** The address of the name, for the additional section. */
  readonly glue: DnsRecord | null;
}

export const isLabel = (text: string): boolean => /^[\w-]{1,63}$/.test(text);

/** Whether `text` is one or more labels, separated by dots. */
export const isDottedName = (text: string): boolean =>
  text.length <= MAX_NAME_LENGTH && text.split(".").every(isLabel);

/** Returns the names above `name`, such as `b.c` and `c` for `a.b.c`. */
export function parentNames(name: string): string[] {
  const labels = name.split(".");
  return labels.slice(1).map((_, index) => labels.slice(index + 1).join("."));
}

/** Returns `text` in lower case without a trailing dot, or null if it is not a domain name. */
export function normalizeName(text: string): string | null {
  const name = text.endsWith(".") ? text.slice(0, -1) : text;
  return isDottedName(name) ? name.toLowerCase() : null;
}

/** Returns null if `host` is not an IP address that is meaningful on another host. */
export function addressType(host: string): "A" | "AAAA" | null {
  const family = host.includes("%") ? 0 : isIP(host);
  return family === 0 ? null : family === 4 ? "A" : "AAAA";
}

/** @param address - must have an `addressType`. */
export function addressRecord(address: string, ttl: number): DnsRecord {
  const type = addressType(address)!;
  // Convert the address to its canonical format, because dns-packet misplaces the groups of an IPv6
  // address in which `::` stands for a single group.
  const data = type === "A" ? address : new URL(`http://[${address}]`).hostname.slice(1, -1);
  return record({ name: ".", type, ttl, data });
}

/** The address in an A or AAAA record, in hexadecimal. Equal addresses yield equal strings. */
export function addressHex({ bytes }: DnsRecord): string {
  return Buffer.from(bytes.subarray(DATA_OFFSET)).toString("hex");
}

export function nameRecord(
  type: "CNAME" | "NS" | "PTR",
  name: string,
  ttl: number,
  glue: DnsRecord | null = null,
): DnsRecord {
  return record({ name: ".", type, ttl, data: name }, { name, offset: DATA_OFFSET, glue });
}

export function srvRecord(data: Required<SrvData>, ttl: number, glue: DnsRecord | null): DnsRecord {
  const target = { name: data.target, offset: SRV_TARGET_OFFSET, glue };
  return record({ name: ".", type: "SRV", ttl, data }, target);
}

/** Returns a copy of an SRV record with another weight. */
export function withWeight({ bytes, target }: DnsRecord, weight: number): DnsRecord {
  const copy = Buffer.from(bytes);
  copy.writeUInt16BE(weight, SRV_WEIGHT_OFFSET);
  return { bytes: copy, target };
}

/**
 * Builds a TXT record, splitting long text into several strings. Returns null if the text is too
 * long for a DNS message.
 */
export function txtRecord(text: string, ttl: number): DnsRecord | null {
  const bytes = Buffer.from(text);
  if (bytes.length > MAX_TEXT_BYTES) return null;
  const data = Array.from({ length: Math.ceil(bytes.length / MAX_STRING_BYTES) }, (_, index) =>
    bytes.subarray(index * MAX_STRING_BYTES, (index + 1) * MAX_STRING_BYTES),
  );
  return record({ name: ".", type: "TXT", ttl, data });
}

export function soaRecord(data: Required<SoaData>): DnsRecord {
  return record({ name: ".", type: "SOA", ttl: data.minimum, data });
}

function record(answer: Answer, target: Target | null = null): DnsRecord {
  // The owner is the root, which takes one byte.
  return { bytes: encode({ answers: [answer] }).subarray(HEADER_BYTES + 1), target };
}
