/** Validates the names and addresses that end up in paths, URLs and certificates. */

import { isIP } from "node:net";
import { quoteText } from "@kvorum/base";
import { badArguments } from "@kvorum/command-kit";
import { canonicalIp } from "@kvorum/net";

/** X.509 limits a common name and an organizational unit to 64 characters. */
const NAME = /^[a-z\d][\w.-]{0,63}$/i;
const DNS_LABEL = /^[a-z\d]([\w-]{0,61}[a-z\d])?$/;
const MAX_DNS_NAME_LENGTH = 253;

export const isName = (text: string): boolean => NAME.test(text);

/** Checks the name of a member or a client, which is also the name of its folder. */
export function parseName(text: string, reserved: readonly string[]): string {
  if (!isName(text)) {
    throw badArguments(
      `invalid name ${quoteText(text)}: use up to 64 ASCII letters, digits, ".", "_" and "-", and start with a letter or digit`,
    );
  }
  if (reserved.includes(text.toLowerCase())) {
    throw badArguments(`the name ${quoteText(text)} is reserved; choose another`);
  }
  return text;
}

/** Returns an IP address or a DNS name in canonical format. */
export function parseHost(text: string): string {
  const invalid = (reason: string) => badArguments(`invalid address ${quoteText(text)}: ${reason}`);
  const address = text.replace(/^\[(.*)]$/, "$1");
  if (isIP(address) !== 0) {
    if (address.includes("%")) throw invalid("a certificate cannot contain an IPv6 zone");
    const ip = canonicalIp(address)!;
    if (isUnspecified(ip)) throw invalid("other hosts cannot connect to it");
    return ip;
  }
  if (/[:/]/.test(text)) throw invalid("use an IP address or a DNS name, without a scheme or port");
  const name = text.toLowerCase().replace(/\.$/, "");
  const labels = name.split(".");
  const isDnsName =
    name.length <= MAX_DNS_NAME_LENGTH &&
    labels.every((label) => DNS_LABEL.test(label)) &&
    /\D/.test(labels.at(-1)!);
  if (!isDnsName) throw invalid("it is neither an IP address nor an ASCII DNS name");
  return name;
}

/** Returns an IP address to bind, which may be `0.0.0.0` or `::`. */
export function parseListenAddress(text: string): string {
  const address = text.replace(/^\[(.*)]$/, "$1");
  if (isIP(address) === 0 || address.includes("%")) {
    throw badArguments(`--listen: ${quoteText(text)} is not an IP address, such as 0.0.0.0`);
  }
  return canonicalIp(address)!;
}

export const isUnspecified = (ip: string): boolean => ip === "0.0.0.0" || ip === "::";

/** Like `parseHost`, but also accepts a wildcard such as `*.example.com`. */
export function parseAlternativeName(text: string): string {
  const isWildcard = text.startsWith("*.") && isIP(text.slice(2)) === 0;
  return isWildcard ? `*.${parseHost(text.slice(2))}` : parseHost(text);
}

export function isLoopback(host: string): boolean {
  return /^(localhost|::1|127(\.\d+){3})$/.test(host);
}

/** Adds the brackets that an IPv6 address needs before a colon. */
export function bracketed(host: string): string {
  return isIP(host) === 6 ? `[${host}]` : host;
}
